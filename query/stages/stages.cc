#include "query/stages/stages.h"

#include <algorithm>

#include "base/reason.h"
#include "query/compute.h"
#include "query/events/log_columns.h"
#include "query/result/result_memory.h"
#include "query/result/too_large.h"

namespace carillon::sql {
namespace {

std::shared_ptr<const Query> WithoutExplain(const Query& query) {
  const auto copy = std::make_shared<Query>(query);
  copy->explain = Explain::kNo;
  if (copy->inner != nullptr) copy->inner = WithoutExplain(*copy->inner);
  return copy;
}

// SELECT * FROM `view`. Its stored days are read only by a query over it.
std::shared_ptr<const Query> AllOf(const std::shared_ptr<const Query>& view) {
  const auto reader = std::make_shared<Query>();
  reader->inner = view;
  reader->explain = view->explain;
  for (std::uint32_t number = 0; number < view->outputs.size(); ++number) {
    const Output& output = view->outputs[number];
    reader->columns.push_back({.source = Column::Source::kResult, .number = number});
    reader->outputs.push_back({output.name, Expression::SlotLike(number, output.value)});
  }
  return reader;
}

// The advice behind the colon of a QueryTooLarge error is for a query without stages.
std::string_view WithoutAdvice(std::string_view refusal) {
  return refusal.substr(0, refusal.find(':'));
}

}  // namespace

std::optional<TypeTable> Stages::FindTypes(const std::string& name) {
  if (!sources_->find_types) return std::nullopt;
  if (!types_.contains(name)) types_.emplace(name, sources_->find_types(name));
  return types_.at(name);
}

StatusOr<Result> Stages::Read(const std::shared_ptr<const Query>& query) {
  if (!query->view.empty()) return Read(AllOf(query));
  const Query& source = SourceOf(*query);
  if (source.bucket.empty()) {  // SELECT 1
    Partial partial(&source, *limits_);
    RETURN_IF_ERROR(partial.Add({}, {}));
    return Finish(*query, partial, *limits_);
  }
  if (++sources_read_ > kMaxSources) {
    return InvalidArgument(
        "{}",
        WithPsqlHint(fmt::format("the query reads its buckets more than {} times", kMaxSources)));
  }
  if (source.explain == Explain::kNo) return sources_->read(query);
  ASSIGN_OR_RETURN(const Result plan, sources_->read(query));
  plan_.push_back(fmt::format("source {}:", sources_read_));
  for (const std::vector<Value>& line : plan.rows)
    plan_.push_back("  " + std::string(line[0].text));
  if (source.explain == Explain::kAnalyze) return sources_->read(WithoutExplain(*query));
  Result nothing;
  for (const Output& output : query->outputs) nothing.names.push_back(output.name);
  return nothing;
}

Status Stages::Run(Relation* relation) {
  if (relation->rows != nullptr) return OkStatus();
  ASSIGN_OR_RETURN(relation->rows, Keep(Read(relation->query)));
  return OkStatus();
}

StatusOr<std::shared_ptr<Result>> Stages::Keep(StatusOr<Result> result) {
  if (result.ok()) {
    warnings_.Merge(std::exchange(result->warnings, {}));
    return std::make_shared<Result>(*std::move(result));
  }
  if (!HasReason(result.status(), ErrorReason::kQueryTooLarge)) return result.status();
  return InvalidArgument("a stage of the query is too large: {}; {}",
                         WithoutAdvice(Message(result.status())), kAdviceForLargeStage);
}

void Stages::NoteEstimates(const Result& rows) {
  if (!rows.estimated.empty()) Warn("the result depends on an estimate in a subquery");
}

StatusOr<bool> Stages::HasField(const std::string& bucket, const std::vector<std::string>& types,
                                const FieldPath& path) {
  const std::pair key(bucket, types);
  if (!samples_.contains(key)) {
    const TypeTable table{.name = "sampled", .bucket = bucket, .types = types};
    ASSIGN_OR_RETURN(
        const auto newest,
        ParseSql("SELECT event FROM sampled WHERE epoch >= 0 ORDER BY time DESC LIMIT 1000",
                 {.type_table = types.empty() ? nullptr : &table}));
    const auto query = std::make_shared<Query>(*newest);
    query->bucket = bucket;
    ASSIGN_OR_RETURN(Result sample, Read(query));
    samples_.emplace(key, std::move(sample));
  }
  EventReader reader({ResolveLogColumn(path)});
  return std::ranges::any_of(samples_.at(key).rows, [&](const std::vector<Value>& row) {
    Value value;
    return reader.Read(row[0].text, row[0].text.size(), {&value, 1}) && !value.is_null();
  });
}

StatusOr<Result> Stages::Answer(Relation* relation) {
  RETURN_IF_ERROR(Run(relation));
  if (relation->query->explain == Explain::kNo) {
    Result result = std::move(*relation->rows);
    result.warnings.Merge(warnings_);
    return result;
  }
  plan_.emplace_back("the node that was asked computes the last stage");
  Result plan;
  plan.names = {"QUERY PLAN"};
  ResultMemory memory(*limits_);
  for (const std::string& line : plan_) {
    RETURN_IF_ERROR(memory.Append(Value::Text(line), &plan.rows.emplace_back()));
  }
  memory.MoveTo(&plan);
  return plan;
}

}  // namespace carillon::sql
