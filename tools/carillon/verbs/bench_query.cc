#include <algorithm>
#include <cmath>
#include <memory>
#include <span>

#include "base/text/json_writer.h"
#include "tools/carillon/bench/query_bench.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/verbs/bench_verbs.h"

namespace carillon {
namespace {

std::string FiguresInJson(const std::vector<QueryFigure>& figures) {
  JsonWriter json;
  json.BeginArray();
  for (const QueryFigure& one : figures) {
    json.BeginObject().Field("question", one.question).Field("program", one.program);
    json.Field("part", one.part);
    json.Key("peak_mb").Decimal(one.peak_mb);
    json.Key("cpu_seconds").Decimal(one.cpu_seconds);
    json.Key("seconds").Decimal(one.seconds);
    json.Key("again_cpu_seconds").Decimal(one.again_cpu_seconds);
    json.Key("again_seconds").Decimal(one.again_seconds);
    json.EndObject();
  }
  json.EndArray();
  return json.Take() + "\n";
}

// Of one part: a row for each question, and beside each other program the ratio of Carillon's CPU
// time to that program's.
std::string PartInTable(std::span<const QueryFigure> figures) {
  const QueryFigure& first = figures.front();
  const auto width =
      static_cast<std::size_t>(std::ranges::count(figures, first.question, &QueryFigure::question));
  std::vector<Table::Column> columns = {
      {first.part}, {"CPU s", kRight}, {"again", kRight}, {"seconds", kRight}, {"peak MB", kRight}};
  for (const QueryFigure& peer : figures.subspan(1, width - 1)) {
    columns.insert(columns.end(), {{peer.program, kRight}, {"ratio", kRight}});
  }
  Table table(columns);
  std::vector<double> log_ratios(width);
  double queries = 0;
  for (; !figures.empty(); figures = figures.subspan(width)) {
    const QueryFigure& ours = figures.front();
    std::vector<std::string> row = {
        ours.question, fmt::format("{:.3f}", ours.cpu_seconds),
        ours.is_query ? fmt::format("{:.3f}", ours.again_cpu_seconds) : "",
        fmt::format("{:.3f}", ours.seconds), fmt::format("{:.0f}", ours.peak_mb)};
    for (std::size_t i = 1; i < width; ++i) {
      const double ratio = ours.cpu_seconds / figures[i].cpu_seconds;
      row.insert(row.end(),
                 {fmt::format("{:.3f}", figures[i].cpu_seconds), fmt::format("{:.2f}", ratio)});
      if (ours.is_query) log_ratios[i] += std::log(ratio);
    }
    if (ours.is_query) ++queries;
    table.Add(row);
  }
  std::vector<std::string> means = {"geometric mean of the queries", "", "", "", ""};
  for (std::size_t i = 1; i < width; ++i) {
    means.insert(means.end(), {"", fmt::format("{:.2f}", std::exp(log_ratios[i] / queries))});
  }
  if (width > 1 && queries > 0) table.Add(means);
  return table.Render();
}

std::string FiguresInTable(std::span<const QueryFigure> figures) {
  std::string text;
  while (!figures.empty()) {
    const auto count = static_cast<std::size_t>(
        std::ranges::count(figures, figures.front().part, &QueryFigure::part));
    text += (text.empty() ? "" : "\n") + PartInTable(figures.first(count));
    figures = figures.subspan(count);
  }
  return text;
}

}  // namespace

void AddBenchQuery(Command* bench, Session* session) {
  auto options = std::make_shared<QueryBenchOptions>();
  Command verb = bench->AddVerb(
      {"query", "", "Compare SQL queries with DuckDB and ClickHouse on the same events",
       "  carillon bench query --events 2000000 --parts closed\n\n"
       "Starts its own nodes on loopback. ClickHouse takes part if `node` finds the npm package\n"
       "chdb (see NODE_PATH), and DuckDB if `duckdb` is on PATH. Each program loads the events of\n"
       "a web shop into its own format: ClickHouse into a JSON column, DuckDB into a typed table.\n"
       "They answer by turns, and their answers must agree. A ratio is Carillon's CPU time\n"
       "divided by the other program's. The parts are:\n\n"
       "  closed    17 queries of two hours that are over\n"
       "  arriving  the same queries of the current hour, with half the events and more arriving\n"
       "  week      3 queries of a quiet week, with 15 % of the events\n"
       "  writes    loads into Carillon, alone and beside a query each second"});
  verb.Value("--events", &options->events, "number of events, each about 550 bytes");
  verb.Value("--users", &options->users, "number of users; 0: one for 14 events");
  verb.Value("--parts", &options->parts, "the parts to run, separated by commas");
  verb.Value("--local", &options->nodes, "number of nodes");
  verb.Value("--dir", &options->directory, "directory for temporary data");
  verb.OnRun([=]() -> Outcome {
    if (options->events == 0 || options->nodes == 0) {
      return UsageError(InvalidArgument("--events and --local must be at least 1"));
    }
    const bool terminal = IsTerminal(2);
    const auto progress = [terminal](std::string_view text) {
      if (terminal) fmt::print(stderr, "\r\033[K{}", text);
    };
    const auto figures = RunQueryBench(*options, progress);
    progress("");
    RETURN_IF_ERROR(figures.status());
    return session->out().Write(session->json() ? FiguresInJson(*figures)
                                                : FiguresInTable(*figures));
  });
}

}  // namespace carillon
