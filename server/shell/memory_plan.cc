#include "server/shell/memory_plan.h"

#include <algorithm>

#include "base/model/retry_hint.h"
#include "server/node/read/ordered_reads.h"
#include "server/shell/metrics.h"

namespace carillon {
namespace {

std::shared_ptr<Budget> SharedBudget(std::size_t limit, std::size_t small, const char* holders) {
  const Status refusal =
      ResourceExhausted("{} use all of their {} MiB of memory on this node", holders, limit >> 20);
  return std::make_shared<Budget>(Budget::Options{
      .limit = limit, .refusal = WithRetryHint(refusal, std::chrono::seconds(1)), .small = small});
}

}  // namespace

MemoryPlan MemoryPlan::For(std::uint64_t memory, std::size_t disks) {
  const auto share = [memory](std::uint64_t parts, std::uint64_t least_mib,
                              std::uint64_t most_mib) {
    return std::clamp(memory / parts, least_mib << 20, most_mib << 20);
  };
  // The least amounts have room for the largest chunk.
  return {.queries = share(4, 32, 1 << 20),
          .responses = share(8, 32, 512),
          .puts = share(8, 32, 512),
          .request_bodies = share(16, 16, 256),
          .query_caches = share(32, 8, 96),
          .count_cache = share(32, 8, 128),
          .column_cache = share(32, 8, 64),
          .index_cache = share(8, 8, 128),
          .index_buffer = share(16 * disks, 4, 64),
          .column_threads = std::clamp<std::uint64_t>(memory >> 30, 1, 16)};
}

// The reserve of the queries has room for all that a node coordinates at once.
NodeBudgets::NodeBudgets(const MemoryPlan& plan)
    : queries(SharedBudget(plan.queries, plan.queries / 256, "queries")),
      responses(SharedBudget(plan.responses, std::size_t{1} << 20, "responses to readers")) {}

std::size_t ReadAheadBytes(std::size_t largest, bool is_range) {
  const std::size_t window = OrderedReads::kMaxWindowBytes;
  const std::size_t most = is_range ? window + largest : 4 * window;
  return kLeastReadBytes + std::min(OrderedReads::kMaxWindowItems * largest, most);
}

void RegisterBudgets(Metrics* metrics, const NodeBudgets& budgets) {
  const auto each = [budgets](std::size_t (Budget::*read)() const) {
    return [budgets, read] {
      return Metrics::Numbers{{"queries", static_cast<double>((*budgets.queries.*read)())},
                              {"responses", static_cast<double>((*budgets.responses.*read)())}};
    };
  };
  metrics->AddGauges("budget_used_bytes",
                     "Memory that queries hold, and responses that wait for their readers.",
                     "budget", each(&Budget::used));
  metrics->AddGauges("budget_limit_bytes", "Memory that queries and responses may hold.", "budget",
                     each(&Budget::limit));
  metrics->AddCounter(
      "budget_refusals_total", "Times that a query or a response was refused memory.", [budgets] {
        return static_cast<double>(budgets.queries->refusals() + budgets.responses->refusals());
      });
}

}  // namespace carillon
