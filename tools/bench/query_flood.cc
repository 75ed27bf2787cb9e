#include "tools/bench/query_flood.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <set>
#include <thread>

#include "client/admin/catalog.h"
#include "tools/bench/measurement.h"
#include "tools/bench/steady_setup.h"

namespace carillon {
namespace {

// More than three nodes run and queue, so that a caller is free when a query is due.
constexpr std::size_t kFloodCallers = 256;
constexpr std::uint64_t kFloodAlertSeconds = 5;

class QueryFlood {
 public:
  QueryFlood(const SteadyOptions& options, const EpochRange& stock, BenchClients clients)
      : options_(options), stock_(stock), clients_(std::move(clients)) {}

  // Takes the cheapest of several queries, because the nodes also work for the main job.
  Status Calibrate(const std::vector<int>& pids) {
    constexpr double kLeastCost = 0.02;  // bounds the rate of a tiny run
    std::vector<double> costs;
    for (std::uint64_t turn = 0; turn < 6; turn += 2) {
      const Stopwatch watch(pids);
      RETURN_IF_ERROR(Ask(turn));
      costs.push_back(std::max(watch.Read().server_cpu_seconds, kLeastCost));
    }
    per_second_ = 3.0 * std::thread::hardware_concurrency() / std::ranges::min(costs);
    began_ = SystemClock().Now();
    return OkStatus();
  }

  // The work of each caller's thread.
  void Call() {
    while (!IsOver()) {
      const std::uint64_t turn = turns_++;
      const double due = static_cast<double>(turn) / per_second_;
      if (due >= static_cast<double>(options_.seconds)) return;
      std::this_thread::sleep_for(std::chrono::duration<double>(due - Elapsed()));
      const Instant asked = SystemClock().Now();
      const Status status = Ask(turn);
      const std::scoped_lock lock(mutex_);
      if (status.code() == StatusCode::kResourceExhausted) {
        ++refused_;
      } else {
        calls_.Add(status, SystemClock().Now() - asked);
      }
    }
  }

  // Polls the alert and the problems until the time is over.
  void Watch(Catalog* catalog, ClusterAdmin* admin, const std::string& alert) {
    v1::GetAlertRequest request;
    request.set_name(alert);
    request.set_status(true);
    double evaluated = 0;
    while (!IsOver()) {
      std::this_thread::sleep_for(std::chrono::seconds(1));
      const auto response = catalog->Call(request);
      longest_gap_ = std::max(longest_gap_, Elapsed() - evaluated);
      if (response.ok() && response->alert().status().state() == "firing" &&
          evaluations_.insert(response->alert().status().evaluated_at()).second) {
        evaluated = Elapsed();
      }
      const StatusOr<RingStatus> status = admin->ViewWithProblems();
      if (!status.ok()) continue;
      for (const ClusterProblem& one : status->problems)
        problems_.try_emplace(one.kind.name(), Elapsed());
    }
  }

  void Report(BenchFigures* figures) const {
    AddFigure(figures, "queries_per_second", "queries due each second", per_second_, 1);
    AddCount(figures, "answered", "queries answered", calls_.took.count());
    AddCount(figures, "refused", "queries refused", refused_);
    AddCalls(figures, "query", "query", calls_);
    AddCount(figures, "alert_evaluations", "evaluations of the alert", evaluations_.size());
    AddFigure(figures, "alert_gap_seconds", "longest time without one, s", longest_gap_);
    for (const auto& [kind, seconds] : problems_) {
      AddFigure(figures, fmt::format("problem_{}_seconds", kind),
                fmt::format("problem {} after, s", kind), seconds);
    }
  }

 private:
  double Elapsed() const {
    return std::chrono::duration<double>(SystemClock().Now() - began_).count();
  }
  bool IsOver() const { return Elapsed() >= static_cast<double>(options_.seconds); }

  // Each has a constant of its own, so that no cached result answers it.
  Status Ask(std::uint64_t turn) {
    const bool is_recent = turn % 2 == 1 && !options_.idle;
    const std::uint64_t limit =
        is_recent ? WallSeconds(SystemClock().WallNow()) : stock_.limit.value();
    const std::uint64_t scanned = (stock_.limit.value() - stock_.first.value()) / 6;
    const std::string sql = fmt::format(
        "SELECT count(*) FROM {} WHERE time >= to_timestamp({}) AND time < to_timestamp({}) "
        "AND length(event::text) <> {}",
        kSteadyBucket, limit - scanned, limit, asked_++);
    return clients_[turn % clients_.size()]->Query({.sql = sql}).status();
  }

  const SteadyOptions& options_;
  const EpochRange stock_;
  const BenchClients clients_;
  double per_second_ = 0;
  Instant began_;
  std::atomic<std::uint64_t> turns_ = 0;
  std::atomic<std::uint64_t> asked_ = 0;
  std::mutex mutex_;  // guards the next two
  SteadyCalls calls_;
  std::uint64_t refused_ = 0;
  std::set<std::uint64_t> evaluations_;  // their times
  double longest_gap_ = 0;
  std::map<std::string, double> problems_;  // by kind: when it was first seen
};

}  // namespace

Status FloodWithQueries(const SteadyOptions& options, const LocalCluster& cluster,
                        const EpochRange& stock, BenchFigures* figures) {
  ClientOptions connection = cluster.connection();
  ASSIGN_OR_RETURN(const auto catalog, Catalog::Connect(connection));
  ASSIGN_OR_RETURN(const auto admin, ClusterAdmin::Connect(connection));
  v1::CreateAlertRequest alert;  // it always fires
  alert.set_name(fmt::format("flood{}", WallSeconds(SystemClock().WallNow())));
  alert.set_sql(
      fmt::format("SELECT count(*) AS n FROM {} WHERE time > '-10s' AND ms > 900", kSteadyBucket));
  alert.set_every_seconds(kFloodAlertSeconds);
  RETURN_IF_ERROR(catalog->Call(alert).status());
  connection.ring_aware = false;
  connection.retry.max_attempts = 1;
  ASSIGN_OR_RETURN(auto clients, ConnectClients(connection, connection.endpoints.size()));
  QueryFlood flood(options, stock, std::move(clients));
  RETURN_IF_ERROR(flood.Calibrate(cluster.pids()));
  std::vector<std::jthread> callers;
  for (std::size_t i = 0; i < kFloodCallers; ++i) callers.emplace_back([&] { flood.Call(); });
  flood.Watch(catalog.get(), admin.get(), alert.name());
  callers.clear();
  flood.Report(figures);
  return OkStatus();
}

}  // namespace carillon
