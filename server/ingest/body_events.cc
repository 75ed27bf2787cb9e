#include "server/ingest/body_events.h"

#include <algorithm>
#include <utility>

namespace carillon {
namespace {

constexpr std::string_view kJsonSpace = " \t\r\n";
constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";

// Removes the white space before `text`, and returns the number of line ends in it.
std::size_t SkipJsonSpace(std::string_view* text) {
  const std::string_view space = text->substr(0, text->find_first_not_of(kJsonSpace));
  text->remove_prefix(space.size());
  return static_cast<std::size_t>(std::ranges::count(space, '\n'));
}

// A line such as "[INFO] started" before NDJSON does not make the body an array.
bool BeginsArrayOfObjects(std::string_view text) {
  text.remove_prefix(1);
  SkipJsonSpace(&text);
  return text.starts_with('{');
}

// The first item begins on `line`, unless `list` is an array whose bracket does.
Status VisitItems(JsonValue list, bool has_bracket, std::size_t line, const BodyVisitor& visit) {
  const char* from = has_bracket ? list.raw().data() : nullptr;
  for (const JsonValue item : list.items()) {
    const char* const begin = item.raw().data();
    if (from != nullptr) line += static_cast<std::size_t>(std::count(from, begin, '\n'));
    from = begin;
    RETURN_IF_ERROR(visit(line, item));
  }
  return OkStatus();
}

}  // namespace

Status ForEachBodyValue(std::string_view body, const BodyVisitor& visit) {
  if (body.starts_with(kByteOrderMark)) body.remove_prefix(kByteOrderMark.size());
  std::size_t line = 1 + SkipJsonSpace(&body);
  JsonDocument document;
  if (body.starts_with('[')) {
    const Status parsed = document.Parse(body);
    if (parsed.ok()) return VisitItems(document.root(), /*has_bracket=*/true, line, visit);
    if (BeginsArrayOfObjects(body)) return parsed;
  }
  const std::size_t first_line = line;
  bool may_span_lines = true;  // tried once, so that the cost stays linear
  for (; !body.empty(); line += SkipJsonSpace(&body)) {
    const std::string_view text = body.substr(0, body.find('\n'));
    const Status parsed = document.ParseSequence(text);
    if (parsed.ok()) {
      RETURN_IF_ERROR(VisitItems(document.root(), /*has_bracket=*/false, line, visit));
    } else {
      if (std::exchange(may_span_lines, false)) {
        const Status rest = document.ParseSequence(body);
        if (rest.ok()) return VisitItems(document.root(), /*has_bracket=*/false, line, visit);
        // The lines of an indented object are no events, even if one is an object by itself.
        if (line == first_line && text.find_last_not_of(kJsonSpace) == 0 && text[0] == '{') {
          return rest;
        }
      }
      RETURN_IF_ERROR(visit(line, parsed));
    }
    body.remove_prefix(text.size());
  }
  return OkStatus();
}

}  // namespace carillon
