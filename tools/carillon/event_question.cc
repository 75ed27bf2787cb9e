#include "tools/carillon/event_question.h"

#include <algorithm>

#include "base/model/event_name.h"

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

}  // namespace carillon
