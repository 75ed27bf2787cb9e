#include "tools/carillon/bench/query_bench.h"

#include <algorithm>
#include <atomic>
#include <fstream>
#include <thread>

#include <absl/strings/str_split.h>

#include "base/model/chunk_key.h"
#include "base/model/epoch_set.h"
#include "tools/carillon/bench/child_node.h"
#include "tools/carillon/bench/measurement.h"
#include "tools/carillon/bench/query_engines.h"
#include "tools/carillon/bench/query_events.h"

namespace carillon {
namespace {

constexpr std::size_t kVariations = 3;
constexpr std::uint64_t kClosedSeconds = 2 * kHourSeconds;
constexpr std::uint64_t kArrivalSeconds = 4;  // between two batches of new events

struct Cost {
  double cpu_seconds = 0;
  double seconds = 0;
};

template <typename Work>
StatusOr<Cost> CostOf(const QueryEngine& engine, const Work& work) {
  const double cpu_before = engine.CpuSeconds();
  const Instant began = SystemClock().Now();
  RETURN_IF_ERROR(work());
  return Cost{.cpu_seconds = engine.CpuSeconds() - cpu_before,
              .seconds = std::chrono::duration<double>(SystemClock().Now() - began).count()};
}

double MedianCost(std::vector<Cost> costs, double Cost::*measure) {
  std::ranges::sort(costs, {}, measure);
  return costs[costs.size() / 2].*measure;
}

void ResetPeakMemory(const QueryEngine& engine) {
  for (const int pid : engine.pids()) std::ofstream(fmt::format("/proc/{}/clear_refs", pid)) << 5;
}

double PeakMegabytes(const QueryEngine& engine) {
  std::uint64_t kib = 0;
  for (const int pid : engine.pids()) kib = std::max(kib, ProcNumber(pid, "status", "VmHWM:"));
  return static_cast<double>(kib) * 1024 / 1e6;
}

class QueryBench {
 public:
  QueryBench(const QueryBenchOptions& options, const std::string& directory,
             std::vector<std::unique_ptr<QueryEngine>> engines,
             std::function<void(std::string_view)> progress)
      : options_(options),
        file_(directory + "/events.ndjson"),
        engines_(std::move(engines)),
        progress_(std::move(progress)),
        events_(1, options.users != 0 ? options.users : options.events / 14 + 1) {}

  StatusOr<std::vector<QueryFigure>> Run() {
    const auto wants = [this](const char* part) {
      part_ = part;
      return IsInNameList(part, options_.parts);
    };
    // An hour counts as over a minute after its end.
    const std::uint64_t end = (Now() - 120) / kHourSeconds * kHourSeconds;
    QueryTarget closed{.table = "closed", .seconds = EpochsFrom(end - kClosedSeconds, end)};
    if (const bool has_writes = wants("writes"); wants("closed") || has_writes)
      RETURN_IF_ERROR(Fill(&closed, options_.events));
    if (wants("closed")) RETURN_IF_ERROR(AskAll(QueriesOfBusyHours(), &closed));
    if (wants("arriving")) RETURN_IF_ERROR(RunArriving());
    if (wants("week")) {
      QueryTarget week{.table = "week", .seconds = EpochsFrom(end - 7 * kDaySeconds, end)};
      RETURN_IF_ERROR(Fill(&week, options_.events * 15 / 100 + 1));
      RETURN_IF_ERROR(AskAll(QueriesOfQuietWeek(), &week));
    }
    if (wants("writes")) RETURN_IF_ERROR(RunWrites(closed));
    return std::move(figures_);
  }

 private:
  static std::uint64_t Now() { return WallSeconds(SystemClock().WallNow()); }
  QueryEngine& carillon() const { return *engines_.front(); }

  // Loads a table into each program. Carillon comes last, so that new events follow at once.
  Status Fill(QueryTarget* target, std::uint64_t events) {
    progress_(fmt::format("{}: generating events", part_));
    RETURN_IF_ERROR(events_.Write(file_, target->seconds, events));
    target->id = events_.last_id();
    target->user = events_.last_user();
    const auto first = static_cast<std::ptrdiff_t>(figures_.size());
    for (auto engine = engines_.rbegin(); engine != engines_.rend(); ++engine) {
      progress_(fmt::format("{}: loading into {}", part_, (*engine)->name()));
      ResetPeakMemory(**engine);
      const auto load = [&]() -> Status {
        RETURN_IF_ERROR((*engine)->Load(target->table, file_));
        RETURN_IF_ERROR((*engine)->Optimize(target->table));
        return engine->get() == &carillon() ? AwaitColumns(target) : OkStatus();
      };
      ASSIGN_OR_RETURN(const Cost cost, CostOf(**engine, load));
      figures_.insert(figures_.begin() + first, {.part = part_,
                                                 .question = "load",
                                                 .program = (*engine)->name(),
                                                 .is_query = false,
                                                 .cpu_seconds = cost.cpu_seconds,
                                                 .seconds = cost.seconds,
                                                 .peak_mb = PeakMegabytes(**engine)});
    }
    return OkStatus();
  }

  // Idle nodes may only be resting. Hours that are too small for column files are always listed.
  Status AwaitColumns(QueryTarget* target) {
    constexpr int kMaxWaits = 4;
    constexpr BenchQuery kPlan = {"plan", "EXPLAIN ANALYZE SELECT max(@status) $FROM AND dc = ''"};
    for (int waits = 0; waits < kMaxWaits; ++waits) {
      RETURN_IF_ERROR(AwaitCalm(target));
      if (is_arriving_) break;
      ASSIGN_OR_RETURN(const TextRows plan,
                       carillon().Ask(SqlOf(kPlan, SqlDialect::kCarillon, *target, 0)));
      const auto lists_nothing = [](const auto& row) { return row[0].starts_with("0 seconds "); };
      if (std::ranges::any_of(plan, lists_nothing)) break;
    }
    return OkStatus();
  }

  // Until the nodes have been all but idle for longer than they wait between two looks at an hour.
  Status AwaitCalm(QueryTarget* target) {
    constexpr int kCalmSeconds = 20;
    constexpr double kCalmCpuSeconds = 0.5;  // of each node in that time
    const double most = kCalmCpuSeconds * static_cast<double>(options_.nodes);
    double used = 0;
    for (int calm = 0; calm < kCalmSeconds || carillon().IsWriting(); ++calm) {
      RETURN_IF_ERROR(LetEventsArrive(target));
      const double before = carillon().CpuSeconds();
      std::this_thread::sleep_for(std::chrono::seconds(1));
      used += carillon().CpuSeconds() - before;
      // Blocks of the new events never end, so only a busy second counts then.
      if (is_arriving_) used = carillon().CpuSeconds() - before;
      if (used <= most) continue;
      used = 0;
      calm = 0;
    }
    return OkStatus();
  }

  // Adds the events up to now, at the rate of the closed hours.
  Status LetEventsArrive(QueryTarget* target) {
    const EpochRange seconds = EpochsFrom(target->seconds.limit.value(), Now());
    if (!is_arriving_ || seconds.limit.value() < seconds.first.value() + kArrivalSeconds) {
      return OkStatus();
    }
    const std::uint64_t length = seconds.limit.value() - seconds.first.value();
    RETURN_IF_ERROR(events_.Write(file_, seconds, options_.events * length / kClosedSeconds + 1));
    for (const auto& engine : engines_) RETURN_IF_ERROR(engine->Load(target->table, file_));
    target->seconds.limit = seconds.limit;
    return OkStatus();
  }

  Status RunArriving() {
    const std::uint64_t now = Now();
    const std::uint64_t first = (now - 1) / kHourSeconds * kHourSeconds;
    QueryTarget target{.table = "arriving", .seconds = EpochsFrom(first, now)};
    is_arriving_ = true;
    RETURN_IF_ERROR(Fill(&target, options_.events / 2 + 1));
    RETURN_IF_ERROR(AskAll(QueriesOfBusyHours(), &target));
    is_arriving_ = false;
    return OkStatus();
  }

  // Each program answers once, and all answers must agree.
  Status AskEach(const BenchQuery& query, const QueryTarget& target, std::span<QueryFigure> figures,
                 std::span<std::vector<Cost>> costs) {
    TextRows ours;
    for (std::size_t i = 0; i < engines_.size(); ++i) {
      QueryEngine& engine = *engines_[i];
      const std::string sql = SqlOf(query, engine.dialect(), target, variation_);
      const std::string what = fmt::format("{}, {}: {}", part_, query.name, engine.name());
      progress_(what);
      ResetPeakMemory(engine);
      StatusOr<TextRows> rows = TextRows();
      const auto ask = [&] {
        rows = engine.Ask(sql);
        return rows.ok() ? OkStatus() : Annotate(rows.status(), what);
      };
      ASSIGN_OR_RETURN(costs[i].emplace_back(), CostOf(engine, ask));
      figures[i].peak_mb = std::max(figures[i].peak_mb, PeakMegabytes(engine));
      if (i == 0) ours = *rows;
      const Status same = CompareAnswers(query, ours, *rows);
      if (!same.ok()) return Annotate(same, what + " differs from carillon");
    }
    return OkStatus();
  }

  // The variations of a query lie a round apart, so that they meet different states of the hour.
  Status AskAll(std::span<const BenchQuery> queries, QueryTarget* target) {
    const std::size_t width = engines_.size();
    std::vector<QueryFigure> figures;
    for (const BenchQuery& query : queries) {
      for (const auto& engine : engines_) {
        figures.push_back({.part = part_, .question = query.name, .program = engine->name()});
      }
    }
    std::vector<std::vector<Cost>> costs(figures.size());
    for (std::size_t round = 1; round <= kVariations; ++round) {
      for (std::size_t i = 0; i < queries.size(); ++i) {
        const auto ask = [&] {
          return AskEach(queries[i], *target, std::span(figures).subspan(i * width, width),
                         std::span(costs).subspan(i * width, width));
        };
        RETURN_IF_ERROR(LetEventsArrive(target));
        ++variation_;
        RETURN_IF_ERROR(ask());
        if (round == kVariations) RETURN_IF_ERROR(ask());
      }
    }
    for (std::size_t i = 0; i < figures.size(); ++i) {
      figures[i].again_cpu_seconds = costs[i].back().cpu_seconds;
      figures[i].again_seconds = costs[i].back().seconds;
      costs[i].pop_back();
      figures[i].cpu_seconds = MedianCost(costs[i], &Cost::cpu_seconds);
      figures[i].seconds = MedianCost(costs[i], &Cost::seconds);
      figures_.push_back(figures[i]);
    }
    return OkStatus();
  }

  // One load, while a client asks a query every second if `with_queries`.
  StatusOr<Cost> LoadBeside(const QueryTarget& closed, bool with_queries) {
    const std::uint64_t now = Now();
    RETURN_IF_ERROR(events_.Write(file_, EpochsFrom(now - 60, now), options_.events / 8 + 1));
    std::atomic<bool> is_loaded = false;
    Status asked;
    std::thread client([&] {
      const std::span<const BenchQuery> queries = QueriesOfBusyHours();
      for (Instant next = SystemClock().Now(); with_queries && !is_loaded && asked.ok();) {
        const BenchQuery& query = queries[++variation_ % queries.size()];
        asked = carillon().Ask(SqlOf(query, SqlDialect::kCarillon, closed, variation_)).status();
        next += std::chrono::seconds(1);
        std::this_thread::sleep_for(next - SystemClock().Now());
      }
    });
    StatusOr<Cost> cost = CostOf(carillon(), [&] { return carillon().Load("writes", file_); });
    is_loaded = true;
    client.join();
    RETURN_IF_ERROR(asked);
    return cost;
  }

  Status RunWrites(const QueryTarget& closed) {
    std::array<std::vector<Cost>, 2> costs;
    for (std::size_t turn = 0; turn < 2 * kVariations; ++turn) {
      progress_(fmt::format("writes: load {} of {}", turn + 1, 2 * kVariations));
      ASSIGN_OR_RETURN(costs[turn % 2].emplace_back(), LoadBeside(closed, turn % 2 == 1));
    }
    for (std::size_t i = 0; i < costs.size(); ++i) {
      figures_.push_back({.part = part_,
                          .question = i == 0 ? "load alone" : "load beside queries",
                          .program = carillon().name(),
                          .is_query = false,
                          .cpu_seconds = MedianCost(costs[i], &Cost::cpu_seconds),
                          .seconds = MedianCost(costs[i], &Cost::seconds),
                          .peak_mb = PeakMegabytes(carillon())});
    }
    return OkStatus();
  }

  const QueryBenchOptions options_;
  const std::string file_;
  const std::vector<std::unique_ptr<QueryEngine>> engines_;
  const std::function<void(std::string_view)> progress_;
  ShopEvents events_;
  std::string part_;
  bool is_arriving_ = false;
  std::uint64_t variation_ = 0;
  std::vector<QueryFigure> figures_;
};

}  // namespace

StatusOr<std::vector<QueryFigure>> RunQueryBench(
    const QueryBenchOptions& options, const std::function<void(std::string_view)>& progress) {
  const std::vector<std::string> parts = absl::StrSplit(options.parts, ',');
  for (const std::string& part : parts) {
    if (IsInNameList(part, kQueryBenchParts)) continue;
    return InvalidArgument("--parts: no part '{}'; choose among {}", part, kQueryBenchParts);
  }
  ASSIGN_OR_RETURN(const auto directory, TemporaryDirectory::Make(options.directory));
  ASSIGN_OR_RETURN(auto engines, StartQueryEngines(directory->path(), options.nodes));
  return QueryBench(options, directory->path(), std::move(engines), progress).Run();
}

}  // namespace carillon
