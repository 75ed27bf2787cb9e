#pragma once

#include <optional>
#include <string_view>

// Reads the outcome of an HTTP request from the text of a log. Pure. Threads: any.
namespace carillon {

// The status that `text` consists of, from 100 to 599. nullopt: it is none.
std::optional<int> HttpStatusOfText(std::string_view text);

// The milliseconds of a duration that states its unit, such as "12ms", "0.4 s", or "1m 30s". Other
// text may follow it. nullopt: `text` begins with no such duration.
std::optional<double> MillisecondsOfText(std::string_view text);
// The milliseconds of a field's value: such a duration, or a number of `unit_ms`, if that is not 0.
// nullopt: also if a further number follows, as in "2m 30", or if the result exceeds ten years, as
// it does for a Unix time.
std::optional<double> MillisecondsOfValue(std::string_view text, double unit_ms);

struct LineRequest {
  int status = 0;
  std::optional<double> duration_ms = std::nullopt;
};

// Recognizes a line that reports a request. nullopt: `line` has none of these forms:
//
//   ... "GET /cart HTTP/1.1" 502 ...                     access logs
//   GET /cart 502 1.2 ms   GET /cart responded 502 in 1.2 ms
//   Completed 502 Bad Gateway in 12ms                    Rails
//   [GIN] 2026/12/24 - 14:05:01 | 502 | 1.2ms | ...
std::optional<LineRequest> RequestOfLine(std::string_view line);

}  // namespace carillon
