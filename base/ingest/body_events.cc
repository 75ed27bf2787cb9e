#include "base/ingest/body_events.h"

#include <algorithm>
#include <utility>

namespace carillon {
namespace {

constexpr std::string_view kJsonSpace = " \t\r\n";

// Removes the white space before `text`, and returns the number of line ends in it.
std::size_t SkipJsonSpace(std::string_view* text) {
  const std::string_view space = text->substr(0, text->find_first_not_of(kJsonSpace));
  text->remove_prefix(space.size());
  return static_cast<std::size_t>(std::ranges::count(space, '\n'));
}

// Requires: `part` is a piece of `body`.
std::string_view TextBefore(std::string_view body, std::string_view part) {
  return body.substr(0, static_cast<std::size_t>(part.data() - body.data()));
}

// Of the line that begins with `part`, if only white space stands before that.
std::size_t IndentationAt(std::string_view body, std::string_view part) {
  const std::string_view before = TextBefore(body, part);
  return before.size() - (before.rfind('\n') + 1);
}

// Whether the first line of `text` is an item of a list or a member's value, by what is around it.
// A line of NDJSON is followed by no comma and no closing bracket.
bool IsBetweenPunctuation(std::string_view body, std::string_view text) {
  const std::string_view before = TextBefore(body, text);
  const std::size_t last = before.find_last_not_of(kJsonSpace);
  if (last == std::string_view::npos || before.substr(last, 1).find_first_of("[,:") != 0) {
    return false;
  }
  const std::size_t next = text.find_first_not_of(kJsonSpace, text.find('\n'));
  return next != std::string_view::npos && text.substr(next, 1).find_first_of(",]}") == 0;
}

// Visits each further line of a malformed value as an error, and removes it from `rest`. These are
// the lines that are indented deeper than the value's first: an object in them is no event.
Status RejectInnerLines(std::string_view body, std::size_t indentation, std::string_view* rest,
                        std::size_t* line, const BodyVisitor& visit) {
  const Status why = InvalidArgument("part of the malformed JSON that begins on line {}", *line);
  while (true) {
    std::string_view next = *rest;
    const std::size_t ends = SkipJsonSpace(&next);
    if (next.empty() || IndentationAt(body, next) <= indentation) return OkStatus();
    *line += ends;
    RETURN_IF_ERROR(visit(*line, why));
    *rest = next.substr(std::min(next.find('\n'), next.size()));
  }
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

Status VisitBody(std::string_view body, bool is_log, const BodyVisitor& visit, ParsingRoom room) {
  body = WithoutByteOrderMark(body);
  const std::string_view whole = body;
  std::size_t line = 1 + SkipJsonSpace(&body);
  JsonDocument document(std::move(room));
  if (body.starts_with('[')) {
    const Status parsed = document.Parse(body);
    if (parsed.ok()) return VisitItems(document.root(), /*has_bracket=*/true, line, visit);
    if (absl::IsResourceExhausted(parsed) || (!is_log && BeginsArrayOfObjects(body))) return parsed;
  }
  const std::size_t first_line = line;
  bool may_span_lines = true;  // tried once, so that the cost stays linear
  for (; !body.empty(); line += SkipJsonSpace(&body)) {
    const std::string_view text = body.substr(0, body.find('\n'));
    const Status parsed = document.ParseSequence(text);
    if (absl::IsResourceExhausted(parsed)) return parsed;
    if (!parsed.ok() && std::exchange(may_span_lines, false)) {
      const Status rest = document.ParseSequence(body);
      if (rest.ok()) return VisitItems(document.root(), /*has_bracket=*/false, line, visit);
      if (absl::IsResourceExhausted(rest)) return rest;
      // The lines of such an object are no events, even if they are not indented.
      if (!is_log && line == first_line && text.find_last_not_of(kJsonSpace) == 0 &&
          text[0] == '{') {
        return rest;
      }
    }
    const bool is_inner = parsed.ok() && !may_span_lines && IsBetweenPunctuation(whole, body);
    body.remove_prefix(text.size());
    if (is_inner) {
      RETURN_IF_ERROR(visit(line, InvalidArgument("part of the malformed JSON around it")));
      continue;
    }
    if (parsed.ok()) {
      RETURN_IF_ERROR(VisitItems(document.root(), /*has_bracket=*/false, line, visit));
      continue;
    }
    RETURN_IF_ERROR(visit(line, parsed));
    if (text[0] != '{' && text[0] != '[') continue;
    RETURN_IF_ERROR(RejectInnerLines(whole, IndentationAt(whole, text), &body, &line, visit));
  }
  return OkStatus();
}

}  // namespace

std::string_view WithoutByteOrderMark(std::string_view body) {
  constexpr std::string_view kMark = "\xEF\xBB\xBF";
  return body.substr(body.starts_with(kMark) ? kMark.size() : 0);
}

Status ForEachBodyValue(std::string_view body, const BodyVisitor& visit, ParsingRoom room) {
  return VisitBody(body, /*is_log=*/false, visit, std::move(room));
}

Status ForEachLogValue(std::string_view body, const BodyVisitor& visit, ParsingRoom room) {
  return VisitBody(body, /*is_log=*/true, visit, std::move(room));
}

}  // namespace carillon
