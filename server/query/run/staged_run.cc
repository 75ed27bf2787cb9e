#include "server/query/run/staged_run.h"

#include <algorithm>
#include <utility>

#include "query/functions/work_budget.h"
#include "query/plan/query_edits.h"
#include "query/plan/source_codec.h"
#include "query/result/result_memory.h"
#include "query/stages/stages.h"
#include "server/query/run/query_run.h"

namespace carillon {
namespace {

class StagedRun {
 public:
  StagedRun(NodeContext parts, const QueryRequest& request, CancelFlag cancelled,
            const QueryService::Progress& progress)
      : parts_(std::move(parts)),
        request_(request),
        cancelled_(std::move(cancelled)),
        progress_(progress) {
    parts_.limits = sql::IntermediateLimits(
        LimitsOfQuery(parts_.limits, [flag = cancelled_] { return flag->load(); }));
    options_.now_us = request.NowMicros(parts_.clock->WallNow());
    options_.parameters = request.parameters;
    options_.views = &views_;
  }

  StatusOr<QueryAnswer> Answer() {
    ASSIGN_OR_RETURN(views_, ReadViewsFor(parts_, request_));
    const sql::Sources sources{
        .read = [this](const std::shared_ptr<const sql::Query>& query) { return Read(query); },
        .find_types = [this](const std::string& name) { return FindTypes(name); }};
    turn_.emplace(parts_.computer->turns());
    ASSIGN_OR_RETURN(answer_.result,
                     sql::AnswerInStages(request_.sql, options_, sources, parts_.limits));
    return std::move(answer_);
  }

 private:
  // A bucket of so many events needs no range of time: it serves as a lookup table.
  static constexpr std::int64_t kMaxLookupEvents = 100'000;

  // The turn is free meanwhile: the source takes its own.
  StatusOr<sql::Result> Run(std::shared_ptr<const sql::Query> query, bool all) {
    const sql::Query& source = sql::SourceOf(*query);
    const bool is_of_stream =
        !source.times.empty() && (source.times.first > 0 || !source.view.empty() || request_.all);
    QueryRequest request = request_;
    request.all = all;
    request.plan = std::move(query);
    if (source.view.empty()) {
      ASSIGN_OR_RETURN(request.shared_sql, sql::EncodeSource(source));
    } else {
      request.shared_sql = views_.at(source.view).sql;
    }
    const auto report = [this](QueryProgress sum) {
      sum.read.Add(answer_.progress.read);
      sum.listed_events += answer_.progress.listed_events;
      if (progress_) progress_(sum);
    };
    RETURN_IF_ERROR(outage_);
    RETURN_IF_ERROR(parts_.limits.poll());
    turn_.reset();
    StatusOr<QueryAnswer> answer =
        QueryRun(parts_, std::move(request), cancelled_, report).Answer();
    turn_.emplace(parts_.computer->turns());
    RETURN_IF_ERROR(answer.status());
    Note(*answer, is_of_stream);
    return std::move(answer->result);
  }

  // `is_of_stream`: it has a range of time. When a lookup table was last written does not matter.
  void Note(const QueryAnswer& source, bool is_of_stream) {
    answer_.progress.read.Add(source.progress.read);
    answer_.progress.listed_events += source.progress.listed_events;
    answer_.partial = answer_.partial || source.partial;
    if (is_of_stream) {
      // nullopt, for no complete second, is the least.
      answer_.complete_to = std::exchange(has_stream_, true)
                                ? std::min(answer_.complete_to, source.complete_to)
                                : source.complete_to;
    }
    for (const std::string& warning : source.warnings) {
      if (std::ranges::find(answer_.warnings, warning) == answer_.warnings.end()) {
        answer_.warnings.push_back(warning);
      }
    }
  }

  // Counts the events of all time in the bucket of `source` that meet the conditions which a
  // chunk's key decides. Stored counts answer that.
  StatusOr<sql::Result> CountEvents(const sql::Query& source) {
    ASSIGN_OR_RETURN(const auto parsed, sql::ParseSql("SELECT count(*) FROM any_bucket", {}));
    const auto query = std::make_shared<sql::Query>(*parsed);
    query->bucket = source.bucket;
    query->columns = source.columns;
    query->conditions.assign(
        source.conditions.end() - static_cast<std::ptrdiff_t>(source.chunk_conditions),
        source.conditions.end());
    sql::Finalize(query.get());
    const QueryProgress before = answer_.progress;
    StatusOr<sql::Result> result = Run(query, true);
    answer_.progress = before;
    return result;
  }

  StatusOr<sql::Result> Read(const std::shared_ptr<const sql::Query>& query) {
    const sql::Query& source = sql::SourceOf(*query);
    // Under EXPLAIN, a bound that comes from a subquery is not known.
    bool all = request_.all || source.explain == sql::Explain::kPlan;
    if (!all && !source.times.has_first()) {
      ASSIGN_OR_RETURN(const sql::Result count, CountEvents(source));
      all = count.rows[0][0].integer <= kMaxLookupEvents;
    }
    return Run(query, all);
  }

  std::optional<sql::TypeTable> FindTypes(const std::string& name) {
    turn_.reset();
    const StatusOr<FoundTypes> found = FindTypeTable(parts_, request_, cancelled_, name);
    turn_.emplace(parts_.computer->turns());
    // After an error the name stays a bucket, whose source is refused.
    if (!found.ok()) {
      outage_ = found.status();
      return std::nullopt;
    }
    answer_.partial = answer_.partial || found->partial;
    return found->table;
  }

  NodeContext parts_;  // with the limits of this statement
  const QueryRequest& request_;
  const CancelFlag cancelled_;
  const QueryService::Progress& progress_;
  sql::Views views_;
  sql::SqlOptions options_;
  std::optional<ComputeTurns::Turn> turn_;  // while the last stage computes
  Status outage_;                           // why it is unknown whether a name is an event type
  bool has_stream_ = false;                 // a source has set `complete_to`
  QueryAnswer answer_;
};

}  // namespace

StatusOr<QueryAnswer> AnswerInStages(const NodeContext& parts, const QueryRequest& request,
                                     const CancelFlag& cancelled,
                                     const QueryService::Progress& progress) {
  const SharedState state = parts.node->state();
  if (!state || state->level < kLevel3) {
    return FailedPrecondition(
        "joins, window functions, subqueries in expressions, UNION, and grouping sets need a "
        "finished upgrade: run carillon ring upgrade --finish, or use carillon psql");
  }
  const sql::Limits limits = LimitsOfQuery({}, [&] { return cancelled->load(); });
  return sql::WithPoll(limits.poll,
                       [&] { return StagedRun(parts, request, cancelled, progress).Answer(); });
}

}  // namespace carillon
