#include <memory>

#include "base/json_writer.h"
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
    json.Key("cpu_seconds").Decimal(one.cpu_seconds);
    json.Key("seconds").Decimal(one.seconds);
    json.Key("again_cpu_seconds").Decimal(one.again_cpu_seconds);
    json.Key("again_seconds").Decimal(one.again_seconds);
    json.EndObject();
  }
  json.EndArray();
  return json.Take() + "\n";
}

std::string FiguresInTable(const std::vector<QueryFigure>& figures) {
  Table table({{"question"},
               {"program"},
               {"CPU s", kRight},
               {"seconds", kRight},
               {"again: CPU s", kRight},
               {"seconds", kRight}});
  for (const QueryFigure& one : figures) {
    table.Add({one.question, one.program, fmt::format("{:.2f}", one.cpu_seconds),
               fmt::format("{:.3f}", one.seconds), fmt::format("{:.2f}", one.again_cpu_seconds),
               fmt::format("{:.3f}", one.again_seconds)});
  }
  return table.Render();
}

}  // namespace

void AddBenchQuery(Command* bench, Session* session) {
  auto options = std::make_shared<QueryBenchOptions>();
  Command verb = bench->AddVerb(
      {"query", "", "Compare SQL queries with DuckDB and ClickHouse on the same events",
       "  carillon bench query --events 10000000\n\n"
       "Starts its own nodes on loopback. If `duckdb`, or `clickhouse-server` and its client,\n"
       "are on PATH, they run the same queries. They read the events as lines of JSON."});
  verb.Value("--events", &options->events, "number of events, each about 270 bytes");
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
