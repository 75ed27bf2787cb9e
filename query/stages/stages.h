#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "query/parser/sql.h"
#include "query/result/partial.h"

// Statements with several stages: joins, window functions, subqueries, UNION, and grouping sets.
//
// The nodes compute each *source*, an ordinary query over one bucket or view. The *last stage*
// combines their finished results at the node that was asked. The planner runs a stage as soon as
// it needs its result, so that a subquery is a constant or a lookup table for what follows.
// docs/design/0016-queries.md has the reasons. Pure, but for the callbacks; one thread.
namespace carillon::sql {

struct Sources {
  // The answer to a query whose innermost SELECT reads a bucket or a view.
  std::function<StatusOr<Result>(const std::shared_ptr<const Query>& query)> read;
  // The event types that a name in FROM stands for; nullopt: it names a bucket, or nothing.
  std::function<std::optional<TypeTable>(const std::string& name)> find_types = {};
};

// Runs any statement, including joins, subqueries, and windows. Errors: as of ParseSql, Partial,
// and Sources::read. If an intermediate result is too large, the error has kAdviceForLargeStage.
StatusOr<Result> AnswerInStages(std::string_view sql, const SqlOptions& options,
                                const Sources& sources, const Limits& limits);

// A SELECT and its result rows, which are computed when they are first needed.
struct Relation {
  std::shared_ptr<const Query> query;  // with `rows`, only its outputs count: names and types
  std::shared_ptr<Result> rows = {};   // null: `query` has not run
  int depth = 0;  // the nesting depth of the SELECTs that `query` was made from
  // If set, the SELECT waits for its only reader to say what it reads, and `query` has only
  // outputs. Returns the relation with the columns `wanted`, which are expressions over those
  // outputs. Call it once, instead of Stages::Run.
  std::function<StatusOr<Relation>(std::vector<Output> wanted)> plan_for = {};
};

// Runs the queries (stages) into which one statement is split, such as its subqueries. Collects
// their warnings and EXPLAIN lines for the final answer.
class Stages {
 public:
  static constexpr int kMaxSources = 100;

  // `sources` and `limits` must outlive this object.
  Stages(const Sources* sources, const Limits* limits) : sources_(sources), limits_(limits) {}

  const Limits& limits() const { return *limits_; }
  std::optional<TypeTable> FindTypes(const std::string& name);

  // Runs the relation's query and sets `relation->rows`, unless they are set. Under EXPLAIN without
  // ANALYZE, a query over a bucket is only described, and yields no rows.
  Status Run(Relation* relation);
  // Takes the result of one of the statement's queries, moves its warnings to the final answer, and
  // returns it. If the query failed because it was too large, the error has kAdviceForLargeStage.
  StatusOr<std::shared_ptr<Result>> Keep(StatusOr<Result> result);
  void Warn(std::string_view text) { warnings_.Add(text); }
  // Adds a warning to the final answer if `rows`, a subquery's result that an expression will use,
  // contains approximate values.
  void NoteEstimates(const Result& rows);
  // Whether one of the newest events of `bucket` has the field. If there are `types`, only their
  // events count.
  StatusOr<bool> HasField(const std::string& bucket, const std::vector<std::string>& types,
                          const FieldPath& path);

  // Runs `relation`, the statement's outermost query, and returns its rows with the warnings of all
  // stages. With EXPLAIN, returns the plans of the queries over buckets instead. Call it last.
  StatusOr<Result> Answer(Relation* relation);

 private:
  StatusOr<Result> Read(const std::shared_ptr<const Query>& query);

  const Sources* const sources_;
  const Limits* const limits_;
  Warnings warnings_;
  int sources_read_ = 0;
  std::vector<std::string> plan_;                                               // lines for EXPLAIN
  std::map<std::pair<std::string, std::vector<std::string>>, Result> samples_;  // of HasField
  std::map<std::string, std::optional<TypeTable>> types_;                       // by name
};

}  // namespace carillon::sql
