#pragma once

#include <memory>
#include <string>

#include "base/bytes.h"
#include "base/chunk_key.h"
#include "base/clock.h"
#include "base/status.h"
#include "query/query.h"

namespace carillon {

// A condition in SQL over events, as it stands behind WHERE. Threads: one caller at a time.
class EventFilter {
 public:
  // INVALID_ARGUMENT: no condition; the message has the position. Relative times count from `now`.
  static StatusOr<std::unique_ptr<EventFilter>> Make(const std::string& condition, WallTime now);

  // The lines of a chunk that meet it, in their order. INVALID_ARGUMENT: a name means two fields.
  StatusOr<Bytes> Choose(const ChunkKey& key, ByteSpan events) const;

 private:
  explicit EventFilter(std::shared_ptr<const sql::Query> query) : query_(std::move(query)) {}
  const std::shared_ptr<const sql::Query> query_;
};

inline constexpr char kWhereHelp[] =
    "only events that meet a condition in SQL: \"ms > 100 AND page = 'home'\"";

}  // namespace carillon
