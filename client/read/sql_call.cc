#include "client/read/sql_call.h"

#include <utility>

#include "carillon/v1/query.pb.h"
#include "client/transport/messages.h"
#include "client/transport/retrying_stream.h"

namespace carillon {
namespace {

using Kind = SqlValue::Kind;

// Of answers that began. Those that did not are up to RetryingStream.
constexpr int kMaxAttempts = 5;

void ToMessage(const SqlValue& value, v1::QueryValue* message) {
  switch (value.kind) {
    case Kind::kNull:
      return;
    case Kind::kBool:
      return message->set_flag(value.integer != 0);
    case Kind::kInteger:
      return message->set_integer(value.integer);
    case Kind::kDouble:
      return message->set_number(value.number);
    case Kind::kText:
      return message->set_text(value.text);
    case Kind::kJson:
      return message->set_json(value.text);
    case Kind::kTime:
      return message->set_time_us(value.integer);
    case Kind::kInterval:
      return message->set_interval(value.text);
  }
}

SqlValue FromMessage(v1::QueryValue* message) {
  switch (message->kind_case()) {
    case v1::QueryValue::kFlag:
      return {.kind = Kind::kBool, .integer = message->flag() ? 1 : 0};
    case v1::QueryValue::kInteger:
      return {.kind = Kind::kInteger, .integer = message->integer()};
    case v1::QueryValue::kNumber:
      return {.kind = Kind::kDouble, .number = message->number()};
    case v1::QueryValue::kText:
      return {.kind = Kind::kText, .text = std::move(*message->mutable_text())};
    case v1::QueryValue::kJson:
      return {.kind = Kind::kJson, .text = std::move(*message->mutable_json())};
    case v1::QueryValue::kTimeUs:
      return {.kind = Kind::kTime, .integer = message->time_us()};
    case v1::QueryValue::kInterval:
      return {.kind = Kind::kInterval, .text = std::move(*message->mutable_interval())};
    case v1::QueryValue::KIND_NOT_SET:
      break;
  }
  return {};
}

SqlProgress FromMessage(const v1::QueryProgress& message) {
  return {.chunks = message.chunks(),
          .events = message.events(),
          .value_bytes = message.value_bytes(),
          .unreadable = message.unreadable(),
          .listed_events = message.listed_events(),
          .kept_events = message.kept_events()};
}

void TakeRows(v1::QueryResponse* response, SqlAnswer* answer) {
  for (std::string& name : *response->mutable_columns()) answer->columns.push_back(std::move(name));
  for (v1::QueryRow& row : *response->mutable_rows()) {
    std::vector<SqlValue>& values = answer->rows.emplace_back();
    for (v1::QueryValue& value : *row.mutable_values()) values.push_back(FromMessage(&value));
  }
  if (response->has_progress()) answer->read = FromMessage(response->progress());
  const v1::QuerySummary& summary = response->summary();
  answer->complete_to = Epoch(summary.complete_to());
  answer->partial = summary.partial();
  answer->warnings.assign(summary.warnings().begin(), summary.warnings().end());
  answer->estimated_columns.assign(summary.estimated_columns().begin(),
                                   summary.estimated_columns().end());
}

}  // namespace

StatusOr<SqlAnswer> AskSql(RingView* view, const ClientOptions& options,
                           const SqlQuestion& question, const SqlProgressCallback& progress) {
  v1::QueryRequest request;
  request.set_sql(question.sql);
  request.set_all(question.all);
  request.set_allow_partial(question.allow_partial);
  for (const SqlValue& value : question.parameters) ToMessage(value, request.add_parameters());
  SqlAnswer answer;
  bool is_whole = false;
  bool has_begun = false;
  int attempts = 0;  // that the node began to answer
  RetryingStream stream(view, options, "/carillon.v1.QueryService/Query", [&] {
    has_begun = false;
    answer = {};  // what a broken answer had is computed again
    is_whole = false;
    return Serialize(request);
  });
  while (true) {
    ASSIGN_OR_RETURN(const std::optional<Rope> message, stream.Next());
    if (!message) break;
    if (!std::exchange(has_begun, true) && ++attempts > kMaxAttempts) {
      return Annotate(stream.last_break(),
                      fmt::format("the query result was interrupted {} times", kMaxAttempts));
    }
    ASSIGN_OR_RETURN(auto response, Parse<v1::QueryResponse>(*message));
    TakeRows(&response, &answer);
    is_whole = response.has_summary();
    if (progress && !is_whole && !progress(answer.read)) return Cancelled("query cancelled");
  }
  if (!is_whole) return Unavailable("the query result is incomplete");
  return answer;
}

}  // namespace carillon
