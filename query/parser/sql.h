#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "query/plan/query.h"
#include "query/plan/view.h"

namespace carillon::sql {

// A name in FROM that stands for the events of some types.
struct TypeTable {
  std::string name;
  std::string bucket;
  std::vector<std::string> types;
};

struct SqlOptions {
  std::int64_t now_us = 0;                // what now() is
  std::vector<Value> parameters = {};     // $1, $2, ...
  Explain explain = Explain::kNo;         // what EXPLAIN before the SELECT sets
  const Views* views = nullptr;           // FROM may name them, too
  const TypeTable* type_table = nullptr;  // likewise, unless a view has the name
  // Some release has accepted the SQL, as that of a stored view. An expression that this release
  // refuses is then null, with a warning, so that the stored groups stay readable.
  bool was_accepted = false;
};

// Makes a query of one SELECT, or EXPLAIN [ANALYZE] SELECT, in PostgreSQL's words. `FROM` names a
// bucket, or is a SELECT itself. INVALID_ARGUMENT: no SQL, a name that is not there, or something
// the engine cannot do; the message names the position and, where there is one, the way out. Pure;
// any thread.
StatusOr<std::shared_ptr<const Query>> ParseSql(std::string_view sql, const SqlOptions& options);

// Whether ParseSql has refused a statement that AnswerInStages (query/stages/stages.h) may answer.
bool NeedsStages(const Status& refusal);

// `why`, and that `carillon psql` can answer.
std::string WithPsqlHint(std::string_view why);

}  // namespace carillon::sql
