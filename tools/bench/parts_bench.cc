// `carillon bench` without a command: the parts of a node, each beside its calibration.
#include "base/text/json_writer.h"
#include "base/text/units.h"
#include "tools/bench/benches.h"
#include "tools/bench/figures.h"
#include "tools/bench/ring_bench.h"
#include "tools/carillon/output/table.h"

namespace carillon {
namespace {

std::string PartsInJson(const std::vector<Measurement>& measurements) {
  JsonWriter json;
  json.BeginArray();
  for (const Measurement& one : measurements) {
    json.BeginObject()
        .Field("workload", one.name)
        .Field("value_bytes", one.value_bytes)
        .Field("outstanding", one.outstanding)
        .Field("operations", one.operations);
    json.Key("seconds").Decimal(one.cost.seconds);
    json.Key("operations_per_second").Decimal(one.operations_per_second());
    json.Key("mb_per_second").Decimal(one.mb_per_second());
    json.Key("p50_ms").Decimal(one.latency.PercentileMs(0.5));
    json.Key("p99_ms").Decimal(one.latency.PercentileMs(0.99));
    json.Key("max_ms").Decimal(one.latency.max_ms());
    json.Key("cpu_seconds_per_gb").Decimal(one.cpu_seconds_per_gb());
    json.Key("server_cpu_seconds").Decimal(one.cost.server_cpu_seconds);
    json.Key("client_cpu_seconds").Decimal(one.cost.client_cpu_seconds);
    json.Key("calibration_mb_per_second");
    if (one.baseline_mb_per_second > 0) {
      json.Decimal(one.baseline_mb_per_second).Key("ratio").Decimal(one.ratio());
    } else {
      json.Null();
    }
    json.EndObject();
  }
  json.EndArray();
  return json.Take() + "\n";
}

std::string PartsInTable(const std::vector<Measurement>& measurements) {
  Table table({{"workload"},
               {"bytes", kRight},
               {"at once", kRight},
               {"per second", kRight},
               {"MB/s", kRight},
               {"ratio", kRight},
               {"p50 ms", kRight},
               {"p99 ms", kRight},
               {"CPU s/GB", kRight}});
  for (const Measurement& one : measurements) {
    const auto percentile = [&one](double fraction) {
      return one.latency.count() > 0 ? fmt::format("{:.2f}", one.latency.PercentileMs(fraction))
                                     : "";
    };
    table.Add({one.name, FormatCount(one.value_bytes), FormatCount(one.outstanding),
               FormatCount(static_cast<std::uint64_t>(one.operations_per_second())),
               fmt::format("{:.0f}", one.mb_per_second()),
               one.ratio() > 0 ? fmt::format("{:.2f}", one.ratio()) : "", percentile(0.5),
               percentile(0.99), fmt::format("{:.2f}", one.cpu_seconds_per_gb())});
  }
  return table.Render();
}

}  // namespace

Outcome RunBench(Session* session, const PartsBenchOptions& options) {
  if (options.only == "echo-server") return ServeEcho();
  if (!options.load.empty()) {
    ASSIGN_OR_RETURN(const Login login, session->MakeLogin());
    return RunOrderedLoad(options.load, login);
  }
  if (options.only == "many") return RunManyBench(session, options);
  const BenchOptions bench{.directory = options.directory,
                           .seconds = static_cast<double>(options.seconds)};
  std::vector<Measurement> measurements;
  const Report report = [&](const Measurement& one) {
    measurements.push_back(one);
    ShowBenchProgress(fmt::format("{}: {:.0f} MB/s", one.name, one.mb_per_second()));
  };
  const std::pair<const char*, Status (*)(const BenchOptions&, const Report&)> parts[] = {
      {"machine", RunCalibrations},
      {"log", RunLogBench},
      {"rpc", RunRpcBench},
      {"events", RunEventBench}};
  for (const auto& [name, run] : parts) {
    if (options.only == "all" || options.only == name) RETURN_IF_ERROR(run(bench, report));
  }
  ShowBenchProgress("");
  return session->out().Write(session->json() ? PartsInJson(measurements)
                                              : PartsInTable(measurements));
}

}  // namespace carillon
