#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "query/result/partial.h"

// The node's query service, as alerts and the search for anomalies see it.
namespace carillon {

// The values of $1, $2, and so on.
struct QueryParameters {
  std::vector<sql::Value> values = {};
  std::shared_ptr<const std::deque<std::string>> texts = {};  // of the values
};

// On whose behalf queries run. Both functions may be called from any thread, but only until the
// query returns.
struct QueryCaller {
  // Called for each bucket before it is read. `view`: the view through which it is read, or empty.
  std::function<Status(const std::string& bucket, const std::string& view)> may_read = {};
  std::function<bool()> is_cancelled = {};  // may be null
  bool allows_partial = false;              // accept a partial result if replicas are down
  // Limits the query's warning about fields that no event has to these fields. nullopt: it warns
  // about any such field.
  std::optional<std::vector<sql::FieldPath>> checked_fields = {};
  // No earlier second is read, so the SQL needs no lower time bound.
  std::optional<std::uint64_t> since = {};
  // The query runs as of the end of the second before this one; nullopt: as of now.
  std::optional<std::uint64_t> as_of = {};
};

struct QueryRows {
  sql::Result result;
  bool is_partial = false;  // events may be missing: replicas are down, or chunks are unreadable
  std::vector<std::string> warnings = {};
  std::optional<std::uint64_t> complete_to = {};  // the newest complete second
};

// Waits for the result. Errors: those of the RPC Query; CANCELLED; DEADLINE_EXCEEDED after a
// minute.
using RunQuery = std::function<StatusOr<QueryRows>(
    const std::string& sql, const QueryParameters& parameters, const QueryCaller& caller)>;

}  // namespace carillon
