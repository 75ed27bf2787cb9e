#include "collector/pipeline_numbers.h"

namespace carillon {

PipelineNumbers::PipelineNumbers(const Pipeline* pipeline, CollectorMetrics* metrics)
    : pipeline_(pipeline) {
  const auto add = [&](const char* name, const char* help, auto read) {
    metrics->AddNumber(name, help, [this, read] { return static_cast<double>(read(Stats())); });
  };
  using Stats = PipelineStats;
  add("spool_bytes",
      "Size of the spool on disk: accepted requests, unsent chunks, dead letters, and chunks to "
      "archive.",
      [](const Stats& stats) { return stats.spool_bytes(); });
  add("intake_bytes", "Size of the intake log, the spool's log of accepted requests.",
      [](const Stats& stats) { return stats.intake_bytes; });
  add("outbox_bytes", "Size of the outbox log, the spool's log of chunks to send.",
      [](const Stats& stats) { return stats.outbox_bytes; });
  add("dead_letter_bytes", "Bytes of the chunks that the ring refused permanently.",
      [](const Stats& stats) { return stats.dead_letter_bytes; });
  add("waiting_bytes", "Bytes of accepted requests that are not yet batched into chunks.",
      [](const Stats& stats) { return stats.waiting_bytes; });
  add("unpacked_events",
      "Accepted events in no chunk yet. The spool is drained if this and chunks_waiting are 0.",
      [](const Stats& stats) { return stats.unpacked_events; });
  add("lag_seconds", "Age of the oldest chunk that is not committed.",
      [](const Stats& stats) { return std::chrono::duration<double>(stats.oldest).count(); });
  add("chunks_waiting", "Chunks that are not committed.",
      [](const Stats& stats) { return stats.chunks_waiting; });
  add("chunks_committed_total", "Chunks that this collector has committed to the cluster.",
      [](const Stats& stats) { return stats.chunks_committed; });
  add("events_committed_total", "Events that this collector has committed to the cluster.",
      [](const Stats& stats) { return stats.events_committed; });
  add("commits_total", "Commits.", [](const Stats& stats) { return stats.commits; });
  add("live_bytes_sent_total", "Bytes sent in chunks of recent events, as opposed to the backlog.",
      [](const Stats& stats) { return stats.live_bytes_sent; });
  add("stale_bytes_sent_total", "Bytes sent in chunks of the backlog.",
      [](const Stats& stats) { return stats.stale_bytes_sent; });
  add("send_failures_total", "Puts and commits that were tried again.",
      [](const Stats& stats) { return stats.failures; });
  add("dead_letter_events_total", "Events in the chunks that the ring refused permanently.",
      [](const Stats& stats) { return stats.dead_letter_events; });
  add("spool_damaged_total", "Damaged byte ranges found in the spool's files.",
      [](const Stats& stats) { return stats.damaged; });
  add("requests_watched", "Requests whose response waits until the ring has stored them.",
      [](const Stats& stats) { return stats.requests_watched; });
  AddDictionaries(metrics);
  AddDeduplication(metrics);
  if (pipeline->stats().copies) AddCopies(metrics);
  metrics->AddNumber("listen_overflows_total",
                     "Connections the kernel dropped for full queues, of the whole machine.",
                     ListenOverflows);
}

template <typename Samples>
std::vector<MetricSample> PipelineNumbers::OfTenants(Samples samples) {
  std::vector<MetricSample> all;
  for (const auto& [tenant, counts] : Stats().deduplicated.tenants) {
    samples(tenant, counts, &all);
  }
  return all;
}

void PipelineNumbers::AddDeduplication(CollectorMetrics* metrics) {
  using Samples = std::vector<MetricSample>;
  const auto add = [&](const char* name, const char* help, auto value) {
    metrics->AddFamily(name, help, [this, value] {
      return OfTenants([&](const std::string& tenant, const ClaimCounts& counts, Samples* out) {
        out->push_back({{{"tenant", tenant}}, static_cast<double>(value(counts))});
      });
    });
  };
  add("dedup_checked_total", "Events whose id was checked, by tenant.",
      [](const ClaimCounts& counts) { return counts.checked; });
  add("dedup_duplicates_total", "Events dropped as duplicates, by tenant.",
      [](const ClaimCounts& counts) { return counts.duplicates; });
  add("dedup_ratio", "Share of duplicates among the events whose id was checked, by tenant.",
      [](const ClaimCounts& counts) {
        return counts.checked == 0
                   ? 0.0
                   : static_cast<double>(counts.duplicates) / static_cast<double>(counts.checked);
      });
  metrics->AddFamily(
      "dedup_unchecked_total",
      "Events with an id that were stored unchecked, by tenant and reason.", [this] {
        return OfTenants([](const std::string& tenant, const ClaimCounts& counts, Samples* out) {
          for (std::size_t i = 0; i < kUncheckedReasons; ++i) {
            const std::string reason(ToString(static_cast<Unchecked>(i)));
            out->push_back({{{"tenant", tenant}, {"reason", reason}},
                            static_cast<double>(counts.unchecked[i])});
          }
        });
      });
  metrics->AddNumber("dedup_repeats_total",
                     "Duplicates that the cluster did not detect, but this collector did.",
                     [this] { return static_cast<double>(Stats().repeats); });
  metrics->AddNumber("dedup_waiting_requests", "Requests that wait for the check for duplicates.",
                     [this] { return static_cast<double>(Stats().deduplicated.waiting_requests); });
  metrics->AddHistogram(
      "claim_seconds", "How long the cluster took to check event ids for duplicates.", [this] {
        const ClaimCallTimes times = Stats().deduplicated.calls;
        return MetricHistogram{.bounds = {kCallSeconds.begin(), kCallSeconds.end()},
                               .within = {times.within.begin(), times.within.end()},
                               .count = times.calls,
                               .sum = times.seconds};
      });
}

void PipelineNumbers::AddDictionaries(CollectorMetrics* metrics) {
  const auto add = [&](const char* name, const char* help, auto field) {
    metrics->AddNumber(name, help, [this, field] { return static_cast<double>(Stats().*field); });
  };
  add("dictionaries", "Compression dictionaries in use.", &PipelineStats::dictionaries);
  add("dictionary_chunks_total", "Chunks encoded with a dictionary.",
      &PipelineStats::dictionary_chunks);
  add("dictionary_events_total", "Events in chunks encoded with a dictionary.",
      &PipelineStats::dictionary_events);
  add("dictionary_failures_total", "Failed reads and writes of dictionaries.",
      &PipelineStats::dictionary_failures);
}

void PipelineNumbers::AddCopies(CollectorMetrics* metrics) {
  const auto add = [&](const char* name, const char* help, auto read) {
    metrics->AddNumber(name, help, [this, read] {
      const PipelineStats stats = Stats();
      return static_cast<double>(read(*stats.copies));
    });
  };
  using Stats = CopierStats;
  add("replica_in_step", "1 while a peer has a current copy of the spool.",
      [](const Stats& stats) { return stats.state == CopyState::kInStep ? 1 : 0; });
  add("replica_alone",
      "1 while the collector runs without replicating its spool, because no peer is available.",
      [](const Stats& stats) { return stats.state == CopyState::kAlone ? 1 : 0; });
  add("replica_alone_total", "Times that spool replication stopped because no peer was available.",
      [](const Stats& stats) { return stats.times_alone; });
  add("replica_behind_seconds",
      "Age of the oldest write to the spool that is not yet replicated to a peer.",
      [](const Stats& stats) { return std::chrono::duration<double>(stats.behind).count(); });
  add("replica_waiting_bytes", "Bytes of the spool that no peer has yet.",
      [](const Stats& stats) { return stats.waiting_bytes; });
  add("replica_shipped_bytes_total", "Bytes of the spool that were sent to a peer.",
      [](const Stats& stats) { return stats.shipped_bytes; });
  add("replica_failures_total", "Spool replication calls to peers that failed.",
      [](const Stats& stats) { return stats.failures; });
  add("replica_copies_total", "Copies of the spool that were begun on a peer.",
      [](const Stats& stats) { return stats.copies; });
  add("replica_acks_total", "Requests acknowledged after a peer stored them.",
      [](const Stats& stats) { return stats.acks; });
  add("replica_acks_late_total", "Requests that got 503 because no peer stored them in time.",
      [](const Stats& stats) { return stats.acks_late; });
}

PipelineStats PipelineNumbers::Stats() {
  constexpr auto kFresh = std::chrono::milliseconds(100);
  const std::lock_guard lock(mutex_);
  const Instant now = SystemClock().Now();
  if (asked_ == Instant() || now - asked_ > kFresh) {
    stats_ = pipeline_->stats();
    asked_ = now;
  }
  return stats_;
}

void AddMirrorNumbers(const Mirror& mirror, CollectorMetrics* metrics) {
  const auto add = [metrics](const char* name, const char* help,
                             const std::atomic<std::uint64_t>& number) {
    metrics->AddNumber(name, help, [&number] { return static_cast<double>(number); });
  };
  const MirrorCounts& counts = mirror.counts();
  add("mirror_sent_total", "Requests that the mirror accepted.", counts.sent);
  add("mirror_refused_total", "Requests that the mirror refused.", counts.refused);
  add("mirror_failed_total", "Requests that did not reach the mirror in time.", counts.failed);
  add("mirror_dropped_total", "Requests that were dropped because the mirror lagged.",
      counts.dropped);
}

}  // namespace carillon
