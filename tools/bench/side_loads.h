#pragma once

#include <string>
#include <vector>

#include "tools/bench/figures.h"
#include "tools/bench/local_cluster.h"
#include "tools/bench/steady_load.h"

namespace carillon {

// The length of the *stock*: past seconds of the main job, which the loads read and delete.
std::uint64_t StockSeconds(const SteadyOptions& options);
// Whether a load needs the stock.
bool NeedsStock(SideLoad load);
// The seconds of the main job that options.beside stores, with the stock.
std::uint64_t SecondsThatLoadsWrite(const SteadyOptions& options);

// The loads of `carillon bench steady --beside`. A round of a load is a fixed amount of work, so
// its duration can be compared between runs. Threads: the one that started the cluster.
class SideLoads {
 public:
  // All three outlive it.
  SideLoads(const SteadyOptions& options, const SteadyChunks& chunks, LocalCluster* cluster);

  // These store what options.beside needs: while the nodes are stopped, and after their start.
  Status PrepareStopped();
  Status PrepareRunning();

  // Runs a load to its end, and adds its figures.
  Status Run(SideLoad load, BenchFigures* figures);

 private:
  Status RunRound(SideLoad load, const BenchClients& clients);
  Status Backfill(std::uint64_t seconds, const BenchClients& clients);
  Status RunCommand(std::vector<std::string> arguments) const;

  const SteadyOptions& options_;
  const SteadyChunks& chunks_;
  LocalCluster* const cluster_;
  std::uint64_t oldest_;  // the next backfill ends here
  const EpochRange stock_;
  EpochRange recent_;  // the seconds of small chunks that the queries read
  std::uint64_t queries_ = 0;
  std::uint64_t deletions_ = 0;
};

}  // namespace carillon
