#include "collector/tail/tail_event_container.h"

#include <algorithm>
#include <utility>

#include "base/text/split.h"
#include "collector/dialects/time_values.h"

namespace carillon {
namespace {

bool ReadCri(std::string_view text, ContainerLine* line) {
  const std::string_view time = TakeUntil(&text, ' ');
  const std::string_view stream = TakeUntil(&text, ' ');
  const std::string_view tags = TakeUntil(&text, ' ');
  const bool is_piece = tags == "P" || tags.starts_with("P:");
  const bool is_known = (stream == "stdout" || stream == "stderr") &&
                        (is_piece || tags == "F" || tags.starts_with("F:")) &&
                        TimeOfText(time).has_value();
  if (!is_known) return false;
  line->text = text;
  line->stream = stream;
  line->time = time;
  line->is_piece = is_piece;
  return true;
}

}  // namespace

bool ContainerJoiner::ReadDocker(std::string_view text, ContainerLine* line) {
  if (!text.starts_with('{') || !document_.Parse(text).ok()) return false;
  const JsonValue log = document_.root()["log"];
  const JsonValue time = document_.root()["time"];
  if (!log.IsString() || !time.IsString()) return false;
  line->text = log.Text();
  line->stream = document_.root()["stream"].Text();
  line->time = time.Text();
  line->is_piece = !line->text.ends_with('\n');
  if (!line->is_piece) line->text.pop_back();
  if (line->text.ends_with('\r')) line->text.pop_back();
  return true;
}

ContainerLine ContainerJoiner::Read(const FileLine& line) {
  ContainerLine read;
  if (!ReadCri(line.text, &read) && !ReadDocker(line.text, &read)) read.text = line.text;
  read.end = line.end;
  read.cut = read.rest_is_left_out = line.cut;
  return read;
}

std::vector<ContainerLine> ContainerJoiner::Join(const std::vector<FileLine>& lines,
                                                 const Options& options, std::uint64_t* end) {
  std::vector<ContainerLine> whole;
  std::size_t settled = 0;                     // so many of them wait for nothing before them
  std::map<std::string, ContainerLine> begun;  // by stream
  const auto settle = [&](std::uint64_t at) {
    settled = whole.size();
    *end = at;
  };
  for (const FileLine& line : lines) {
    if (begun.empty() && whole.size() >= options.max_lines) break;
    ContainerLine next = Read(line);
    if (options.max_lines == 1 && !begun.empty() && !begun.contains(next.stream)) {
      // The two streams are not to be kept together.
      whole.push_back(std::move(begun.begin()->second));
      whole.back().cut = true;
      settle(whole.back().end);
      break;
    }
    if (const auto first = begun.find(next.stream); first != begun.end()) {
      next.text.insert(0, first->second.text);
      next.time = std::move(first->second.time);
      begun.erase(first);
    }
    const bool is_long = next.text.size() >= options.max_line_bytes;
    if (next.is_piece && !is_long) {
      begun.emplace(next.stream, std::move(next));
      continue;
    }
    next.cut = next.cut || next.is_piece;
    if (!next.text.empty()) whole.push_back(std::move(next));
    if (begun.empty()) settle(line.end);
  }
  if (options.last && !begun.empty()) {
    for (auto& [stream, line] : begun) {
      line.cut = true;
      whole.push_back(std::move(line));
    }
    settle(lines.back().end);
  }
  whole.resize(settled);
  return whole;
}

}  // namespace carillon
