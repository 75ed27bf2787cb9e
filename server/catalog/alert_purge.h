#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <absl/container/flat_hash_set.h>

#include "feed/alerts/erased_rows.h"
#include "feed/jobs/job_host.h"

namespace carillon {

// Takes the values of a deletion's events out of the states and the history of the bucket's alerts,
// and of removed ones, by the rules of ErasedRows.
//
// Errors: those of the store; repeat the call. Threads: one caller at a time. Cost: nothing in a
// cluster that has never had an alert. Otherwise it reads the changed chunks, and the history since
// the start of the range. If a row has a string of the deleted events, it searches the bucket until
// it has found that string in a remaining event.
class AlertPurge final : public DerivedPurge {
 public:
  // `store` outlives it. `search` may be null. `pause` sleeps; false: the node is stopping.
  AlertPurge(BucketStore* store, DeletionRequest request, SearchChunks search,
             std::function<bool(Duration)> pause);

  Status Note(const std::vector<Second>& seconds) override;
  Status Finish() override;

 private:
  using Visit = std::function<Status(const ChunkInfo&, ByteSpan lines)>;
  using Strings = std::map<StringMark, std::string>;

  Status ReadAlerts();
  Status ReadChunks(const std::string& bucket, const std::vector<ChunkInfo>& chunks,
                    const Visit& visit);
  Status ReadHistory(const Visit& visit);
  StatusOr<Strings> FindStringsOfDeleted();
  Status EraseShared(Strings* strings);
  StatusOr<bool> CleanNewestState(const Alert& alert, const ErasedRows& rows);
  Status RemoveOldStates(const std::string& alert, const ErasedRows& rows);

  BucketStore* const store_;
  const DeletionRequest request_;
  const SearchChunks search_;
  const std::function<bool(Duration)> pause_;
  ChunkOpener opener_;
  std::vector<Alert> alerts_;          // that read the bucket
  std::set<std::string> other_cells_;  // Alert::RecordCell of the others
  absl::flat_hash_set<StringMark> deleted_;
  std::optional<Epoch> first_deleted_;
};

}  // namespace carillon
