#include "tools/bench/side_loads.h"

#include <algorithm>
#include <future>
#include <thread>

#include "base/contains.h"
#include "base/model/epoch_set.h"
#include "tools/bench/measurement.h"
#include "tools/bench/old_store.h"
#include "tools/bench/other_program.h"
#include "tools/bench/query_flood.h"
#include "tools/bench/second_load.h"
#include "tools/bench/steady_setup.h"

namespace carillon {
namespace {

constexpr std::size_t kBulkCallers = 4;
constexpr std::size_t kQueryCallers = 24;
constexpr std::uint64_t kStocksPerBackfill = 2;
constexpr std::uint64_t kStocksOfRecentChunks = 10;

// Calls `work` with each index of `clients` at once, and returns the first error.
Status OnEachClient(const BenchClients& clients, const std::function<Status(std::size_t)>& work) {
  std::vector<std::future<Status>> results;
  for (std::size_t i = 0; i < clients.size(); ++i) {
    results.push_back(std::async(std::launch::async, work, i));
  }
  for (std::future<Status>& result : results) RETURN_IF_ERROR(result.get());
  return OkStatus();
}

// The constant `unique` keeps cached results from answering.
SqlQuestion GroupRecentChunks(Epoch first, std::uint64_t unique) {
  return {.sql = fmt::format("SELECT page, count(*) FROM {} WHERE time >= to_timestamp({}) "
                             "AND ms <> {} GROUP BY 1",
                             kSteadyBucket, first, 1000 + unique)};
}

}  // namespace

std::uint64_t StockSeconds(const SteadyOptions& options) {
  return 6 * std::min<std::uint64_t>(options.seconds, 10);
}

bool NeedsStock(SideLoad load) {
  return load != SideLoad::kNothing && load != SideLoad::kBlobs && load != SideLoad::kDashboard &&
         load != SideLoad::kBare;
}

std::uint64_t SecondsThatLoadsWrite(const SteadyOptions& options) {
  const auto times = [&](SideLoad load) -> std::uint64_t {
    return std::ranges::count(options.beside, load);
  };
  if (std::ranges::none_of(options.beside, NeedsStock)) return 0;
  return StockSeconds(options) *
         (1 + times(SideLoad::kDeletion) + (kStocksPerBackfill * times(SideLoad::kBackfill)));
}

SideLoads::SideLoads(const SteadyOptions& options, const SteadyChunks& chunks,
                     LocalCluster* cluster)
    : options_(options),
      chunks_(chunks),
      cluster_(cluster),
      oldest_(((WallSeconds(SystemClock().WallNow()) / kHourSeconds) - 2) * kHourSeconds),
      stock_(EpochsFrom(oldest_ - StockSeconds(options), oldest_)) {}

Status SideLoads::PrepareStopped() {
  if (!Contains(options_.beside, SideLoad::kQueries)) return OkStatus();
  ASSIGN_OR_RETURN(
      recent_, WriteHistory(kStocksOfRecentChunks * StockSeconds(options_), cluster_->DataOfAll()));
  return OkStatus();
}

Status SideLoads::PrepareRunning() {
  if (SecondsThatLoadsWrite(options_) == 0) return OkStatus();
  ShowBenchProgress("storing the data of the loads");
  ASSIGN_OR_RETURN(const auto clients, ConnectClients(PatientConnection(*cluster_), kBulkCallers));
  RETURN_IF_ERROR(Backfill(StockSeconds(options_), clients));
  if (!Contains(options_.beside, SideLoad::kQueries)) return OkStatus();
  // The nodes learn which fields are in use.
  return clients[0]->Query(GroupRecentChunks(recent_.first, 0)).status();
}

Status SideLoads::Run(SideLoad load, BenchFigures* figures) {
  if (load == SideLoad::kNothing || load == SideLoad::kBlobs) {
    std::this_thread::sleep_for(std::chrono::seconds(options_.seconds));
    return OkStatus();
  }
  if (load == SideLoad::kDashboard) {
    ASSIGN_OR_RETURN(const SteadyLoad dashboard, RunDashboard(options_, cluster_->connection()));
    AddCalls(figures, "count", "count of 15 minutes", dashboard.counts);
    AddCalls(figures, "by_field", "top users", dashboard.top_users);
    return OkStatus();
  }
  if (load == SideLoad::kOverload) return FloodWithQueries(options_, *cluster_, stock_, figures);
  ClientOptions connection = PatientConnection(*cluster_);
  connection.ring_aware = load != SideLoad::kQueries;
  ASSIGN_OR_RETURN(
      const auto clients,
      ConnectClients(connection, load == SideLoad::kQueries ? kQueryCallers : kBulkCallers));
  const bool repeats =
      load == SideLoad::kHistory || load == SideLoad::kQueries || load == SideLoad::kBackup;
  // Without the main job, the rounds need not outlast many of its seconds.
  const double seconds = static_cast<double>(options_.seconds) / (options_.idle ? 4 : 1);
  const Stopwatch watch;
  int rounds = 0;
  do {
    RETURN_IF_ERROR(RunRound(load, clients));
    ++rounds;
  } while (repeats && watch.seconds() < seconds);
  AddFigure(figures, "round_seconds", "one round of the load, s", watch.seconds() / rounds, 2);
  return OkStatus();
}

Status SideLoads::RunRound(SideLoad load, const BenchClients& clients) {
  switch (load) {
    case SideLoad::kHistory:
      return OnEachClient(clients, [&](std::size_t i) {
        return ReadWholeRange(clients[i].get(), {.bucket = kSteadyBucket, .range = stock_})
            .status();
      });
    case SideLoad::kQueries:
      queries_ += clients.size();
      return OnEachClient(clients, [&](std::size_t i) {
        return clients[i]->Query(GroupRecentChunks(recent_.first, queries_ + i)).status();
      });
    case SideLoad::kBackup: {
      ASSIGN_OR_RETURN(const auto destination, TemporaryDirectory::Make(options_.directory));
      return RunCommand({"backup", destination->path() + "/backup", "--once"});
    }
    case SideLoad::kDeletion:
      return RunCommand({"delete", "--yes", "--from", std::to_string(stock_.first.value()), "--to",
                         std::to_string(stock_.limit.value()), "--where",
                         fmt::format("customer.plan = 'plan{}'", deletions_++)});
    case SideLoad::kBackfill:
      return Backfill(kStocksPerBackfill * StockSeconds(options_), clients);
    case SideLoad::kJoin:
      return cluster_->Grow();
    case SideLoad::kNothing:
    case SideLoad::kBlobs:
    case SideLoad::kOverload:
    case SideLoad::kDashboard:
    case SideLoad::kBare:
      break;  // they have no rounds
  }
  return OkStatus();
}

Status SideLoads::Backfill(std::uint64_t seconds, const BenchClients& clients) {
  oldest_ -= seconds;
  return OnEachClient(clients, [&](std::size_t i) -> Status {
    for (std::uint64_t second = i; second < seconds; second += clients.size()) {
      Commit commit = SteadySecond(Epoch(oldest_ + second), {});
      const std::vector<SharedBytes> values = chunks_.Fill(second, &commit);
      const auto written = std::make_shared<std::promise<Status>>();
      std::future<Status> result = written->get_future();
      WriteSecond(clients[i].get(), values, std::move(commit),
                  [written](const auto& outcome) { written->set_value(outcome.status); }, {});
      RETURN_IF_ERROR(result.get());
    }
    return OkStatus();
  });
}

Status SideLoads::RunCommand(std::vector<std::string> arguments) const {
  const ClientOptions connection = cluster_->connection();
  if (options_.tls) arguments.insert(arguments.begin(), {"--certs", connection.login.certs});
  arguments.insert(arguments.begin(), {ProgramDirectory() + "/carillon", "--endpoint",
                                       connection.endpoints.front(), "--bucket", kSteadyBucket});
  return RunProgram(arguments, cluster_->DataOf(0) + "-commands.log").status();
}

}  // namespace carillon
