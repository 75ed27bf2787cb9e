#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/ingest/event_meaning.h"
#include "base/model/bucket.h"
#include "base/model/chunk_key.h"
#include "query/plan/query.h"

namespace carillon {

// Applies a bucket's definitions of log columns to single events that a person is shown. It is too
// slow for queries. Pure. Threads: any, at once.
class DefinedMeaning {
 public:
  DefinedMeaning() = default;
  explicit DefinedMeaning(const LogColumnDefinitions& definitions);

  // Replaces the defined parts of `meaning`. `event` is one line of JSON. Of its `key`, only the
  // type and the subtype count. A part that cannot be computed becomes null.
  void Apply(const ChunkKey& key, std::string_view event, EventMeaning* meaning) const;

 private:
  std::map<std::string, std::shared_ptr<const sql::Query>>
      queries_;  // null: SQL of a later release
};

}  // namespace carillon
