#include "tools/carillon/event_question.h"

#include <algorithm>
#include <chrono>

#include "base/model/event_name.h"
#include "base/text/json_writer.h"
#include "base/time/event_time.h"
#include "query/parser/sql.h"
#include "tools/carillon/session.h"

namespace carillon {

SqlQuestion AskEvents(std::string_view what, const RangeQuery& range, const std::string& where) {
  SqlQuestion question;
  question.allow_partial = range.allow_partial;
  // A condition knows its table as `events`, whatever the bucket is called (EventFilter).
  question.sql = fmt::format("SELECT {} FROM \"{}\" events WHERE epoch >= {} AND epoch < {}", what,
                             range.bucket, range.range.first, range.range.limit);
  const auto add = [&](std::string_view column, const std::string& text) {
    question.parameters.push_back({.kind = SqlValue::Kind::kText, .text = text});
    question.sql += fmt::format(" AND {} = ${}", column, question.parameters.size());
  };
  const Filter& filter = range.filter;
  if (!filter.dc.empty()) add("dc", filter.dc);
  if (!filter.cell.empty()) add("cell", filter.cell);
  if (filter.subtype) add("subtype", TextOfName(*filter.subtype));
  if (!filter.type.empty()) {  // names, which need no quoting
    question.sql += " AND type IN (";
    for (std::string_view rest = filter.type; !rest.empty();) {
      const std::size_t size = std::min(rest.find(','), rest.size());
      question.sql += fmt::format("{}'{}'", rest.size() == filter.type.size() ? "" : ",",
                                  TextOfName(rest.substr(0, size)));
      rest.remove_prefix(std::min(size + 1, rest.size()));
    }
    question.sql += ")";
  }
  if (!where.empty()) question.sql += fmt::format(" AND ({}\n)", where);
  return question;
}

std::string ConditionOfOptions(const std::string& where, const std::string& grep) {
  if (grep.empty()) return where;
  const std::string json = JsonString(grep);  // as the event's text spells it
  std::string pattern;
  for (const char c : std::string_view(json).substr(1, json.size() - 2)) {
    if (c == '%' || c == '_' || c == '\\') pattern += '\\';
    if (c == '\'') pattern += c;
    pattern += c;
  }
  const std::string contains = fmt::format("event::text ILIKE '%{}%'", pattern);
  return where.empty() ? contains : fmt::format("({}\n) AND {}", where, contains);
}

StatusOr<std::unique_ptr<EventFilter>> MakeFollowerFilter(const std::string& condition) {
  const WallTime now = SystemClock().WallNow();
  ASSIGN_OR_RETURN(auto filter, EventFilter::Make(condition, now, PrintWarning));
  const std::int64_t now_us =
      std::chrono::duration_cast<std::chrono::microseconds>(now.time_since_epoch()).count();
  ASSIGN_OR_RETURN(const auto query, sql::ParseSql("SELECT event FROM events WHERE " + condition,
                                                   {.now_us = now_us}));
  // The margin is for now() that is rounded to a second.
  const std::int64_t first = query->times.first;
  const bool begins_now = first >= now_us - kSecondUs && first <= now_us + kSecondUs;
  if (!begins_now) filter->FollowClock(&SystemClock());
  return filter;
}

}  // namespace carillon
