#pragma once

#include "tools/bench/figures.h"
#include "tools/bench/local_cluster.h"
#include "tools/carillon/verbs/bench.h"

namespace carillon {

// Measures the CPU time of a query that scans events of `stock`, in kSteadyBucket. For
// options.seconds, it then starts three times as many as the cores can answer, without retries.
// Every other query scans the newest seconds instead. An alert runs meanwhile. The figures are the
// outcomes of the queries, the alert's evaluations, and the problems that the cluster reported.
Status FloodWithQueries(const SteadyOptions& options, const LocalCluster& cluster,
                        const EpochRange& stock, BenchFigures* figures);

}  // namespace carillon
