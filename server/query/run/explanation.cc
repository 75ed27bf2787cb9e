#include "server/query/run/explanation.h"

#include <fmt/ranges.h>

#include "base/time/event_time.h"
#include "query/result/partial.h"

namespace carillon {
namespace {

// To the second.
std::string MomentOf(std::int64_t micros) {
  std::string text;
  AppendText(sql::Value::Time(micros / kSecondUs * kSecondUs), &text);
  return text;
}

std::string RangeText(const sql::Query& source) {
  constexpr std::int64_t kForever = std::numeric_limits<std::int64_t>::max();
  const bool has_limit = source.times.limit != kForever;
  std::string text = fmt::format("bucket {}", source.bucket);
  if (source.times.has_first()) text += " from " + MomentOf(source.times.first);
  if (has_limit) text += " until " + MomentOf(source.times.limit);
  return text;
}

std::string FieldListOf(const sql::Query& source) {
  std::vector<std::string> names;
  for (const sql::Column& column : source.columns) {
    using enum sql::Column::Source;
    if (column.source == kField)
      names.push_back(fmt::format("{}", fmt::join(column.path.parts, ".")));
    if (column.source == kEvent) names.emplace_back("the whole event");
    if (column.source == kTime) names.emplace_back("time");
  }
  return names.empty() ? "no field" : fmt::format("{}", fmt::join(names, ", "));
}

}  // namespace

sql::Result Explanation::ToResult(const sql::Query& source) const {
  std::vector<std::string> lines = {
      RangeText(source), fmt::format("{} seconds with {} chunks are listed", seconds, chunks)};
  if (skipped > 0) lines.push_back(fmt::format("  {} skipped by their keys", skipped));
  if (counted > 0) lines.push_back(fmt::format("  {} counted from metadata, not read", counted));
  if (summed > 0) lines.push_back(fmt::format("{} events come from stored counts", summed));
  if (unlisted > 0) {
    lines.push_back(fmt::format("{} hours come from column files, and are not listed", unlisted));
  }
  if (unlisted_seconds > 0) {
    lines.push_back(
        fmt::format("{} seconds are unchanged since an earlier list", unlisted_seconds));
  }
  if (kept > 0)
    lines.push_back(fmt::format("{} hours and days come from the stored results of view {}", kept,
                                source.view));
  const bool was_run = source.explain == sql::Explain::kAnalyze;
  for (const auto& [name, share] : shares) {
    // A node also reads whole hours that are not listed, and of a column file only some parts.
    const bool has_read = was_run && !share.failed;
    std::string line =
        fmt::format("{} {} {} chunks of {:.1f} MB", name, was_run ? "computed" : "computes",
                    has_read ? share.read.chunks : share.chunks,
                    static_cast<double>(has_read ? share.read.bytes : share.bytes) / 1e6);
    if (share.failed) {
      line += ": it did not respond, so other nodes took over";
    } else if (was_run) {
      line += fmt::format(" in {:.3f} s: {} events read, {} cached", share.seconds,
                          share.read.events, share.read.kept);
    }
    lines.push_back(std::move(line));
    if (!share.read.without_column.empty()) {
      lines.push_back(
          fmt::format("  fields without a column: {}", fmt::join(share.read.without_column, ", ")));
    }
  }
  if (fetched > 0) lines.push_back(fmt::format("{} chunks are read from other nodes", fetched));
  if (fetched_bytes > 0) {
    lines.push_back(fmt::format("  {:.1f} MB", static_cast<double>(fetched_bytes) / 1e6));
  }
  if (!shares.empty()) lines.push_back("fields read: " + FieldListOf(source));
  sql::Result result{.names = {"QUERY PLAN"}, .rows = {}, .texts = {}};
  const auto texts = std::make_shared<std::deque<std::string>>();
  for (std::string& line : lines) {
    result.rows.push_back({sql::Value::Text(texts->emplace_back(std::move(line)))});
  }
  result.texts = texts;
  return result;
}

}  // namespace carillon
