#include "server/query/run/staged_run.h"

#include <algorithm>

#include "query/events/field_survey.h"
#include "query/functions/work_budget.h"
#include "query/plan/query_edits.h"
#include "query/plan/source_codec.h"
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
    parts_.limits = LimitsOfQuery(parts_.limits, [flag = cancelled_] { return flag->load(); });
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
    const bool is_of_stream = source.times.first > 0 || !source.view.empty() || request_.all;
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
    if (source.complete_to && is_of_stream) {
      answer_.complete_to =
          std::min(answer_.complete_to.value_or(*source.complete_to), *source.complete_to);
    }
    for (const std::string& warning : source.warnings) {
      if (std::ranges::find(answer_.warnings, warning) == answer_.warnings.end()) {
        answer_.warnings.push_back(warning);
      }
    }
  }

  // Over all time; stored counts answer `select`. Of `source` it takes the bucket, and the
  // conditions that a chunk's key decides.
  StatusOr<sql::Result> Survey(std::string_view select, const sql::Query& source) {
    ASSIGN_OR_RETURN(const auto parsed,
                     sql::ParseSql(fmt::format("{} FROM any_bucket", select), {}));
    const auto query = std::make_shared<sql::Query>(*parsed);
    query->bucket = source.bucket;
    if (query->columns.empty()) {
      query->columns = source.columns;
      query->conditions.assign(
          source.conditions.end() - static_cast<std::ptrdiff_t>(source.chunk_conditions),
          source.conditions.end());
      sql::Finalize(query.get());
    }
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
      ASSIGN_OR_RETURN(const sql::Result count, Survey("SELECT count(*)", source));
      all = count.rows[0][0].integer <= kMaxLookupEvents;
    }
    return Run(query, all);
  }

  std::optional<sql::TypeTable> FindTypes(const std::string& name) {
    if (parts_.node->state()->FindBucket(name) != nullptr) return std::nullopt;
    // After an error the name stays a bucket, whose source is refused.
    const StatusOr<sql::Result> types = Survey("SELECT DISTINCT type", {.bucket = kDefaultBucket});
    if (types.status().code() == StatusCode::kUnavailable) outage_ = types.status();
    return types.ok() ? TypeTableOf(name, *types) : std::nullopt;
  }

  NodeContext parts_;  // with the limits of this statement
  const QueryRequest& request_;
  const CancelFlag cancelled_;
  const QueryService::Progress& progress_;
  sql::Views views_;
  sql::SqlOptions options_;
  std::optional<ComputeTurns::Turn> turn_;  // while the last stage computes
  Status outage_;                           // why it is unknown whether a name is an event type
  QueryAnswer answer_;
};

}  // namespace

std::optional<sql::TypeTable> TypeTableOf(const std::string& name, const sql::Result& types) {
  sql::TypeTable table{.name = name, .bucket = kDefaultBucket, .types = {}};
  for (const std::vector<sql::Value>& row : types.rows) {
    const std::string_view type = row[0].text;
    if (type == name || PlainName(type) == name) table.types.emplace_back(type);
  }
  return table.types.empty() ? std::nullopt : std::optional(std::move(table));
}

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
