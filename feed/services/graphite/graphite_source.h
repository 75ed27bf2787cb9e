#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/model/bucket_changes.h"
#include "base/status.h"
#include "feed/services/graphite/series.h"

namespace carillon {

// The cluster as GraphiteSender sees it. Errors are those of the RPCs. Threads: one caller at a
// time.
class GraphiteSource {
 public:
  virtual ~GraphiteSource() = default;

  // The view's SELECT.
  virtual StatusOr<std::string> ViewSql(const std::string& view) = 0;
  // The rows of series.query for `range`. ABORTED: they have other columns than the series.
  virtual StatusOr<std::vector<ViewRow>> Query(const Series& series, const EpochRange& range) = 0;

  virtual StatusOr<BucketChanges> ListChanges(const std::string& bucket,
                                              const std::string& cursor) = 0;
  // The tokens of all hours, by their first second.
  using Tokens = std::map<Epoch, Bytes>;
  virtual StatusOr<Tokens> ListHours(const std::string& bucket) = 0;
  // Whether events of `range` were ever deleted.
  virtual StatusOr<bool> HasDeletions(const std::string& bucket, const EpochRange& range) = 0;
};

}  // namespace carillon
