#include "collector/status_page.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/ingest/json_text.h"

namespace carillon {
namespace {

double Seconds(Duration time) {
  return std::chrono::duration<double>(time).count();
}

void AddNumber(JsonObjectWriter* object, std::string_view name, double value) {
  AppendJsonNumber(value, object->Begin(name));
}

void AddCount(JsonObjectWriter* object, std::string_view name, std::uint64_t value) {
  object->AddInteger(name, static_cast<std::int64_t>(value));
}

std::string Object(const std::function<void(JsonObjectWriter*)>& fill) {
  std::string text;
  JsonObjectWriter object(&text);
  fill(&object);
  object.End();
  return text;
}

void AddTrouble(JsonObjectWriter* object, const Status& trouble) {
  object->AddText("trouble", trouble.ok() ? "" : ToString(trouble));
}

std::string RingJson(const RingContact& ring) {
  return Object([&](JsonObjectWriter* object) {
    object->Add("reachable", ring.reachable ? "true" : "false");
    if (ring.seconds_since.has_value()) AddNumber(object, "seconds_since", *ring.seconds_since);
    object->AddText("cluster", ring.cluster);
    AddCount(object, "tenants_version", ring.version);
    object->Add("expected", ring.expected ? "true" : "false");
    AddTrouble(object, ring.trouble);
  });
}

std::string TenantsJson(const TenantSnapshot& tenants) {
  return Object([&](JsonObjectWriter* object) {
    AddCount(object, "all", tenants.table->size());
    AddCount(object, "of_ring", tenants.of_ring);
    AddCount(object, "refused", tenants.refused.size());
  });
}

std::string SpoolJson(const PipelineStats& stats, std::uint64_t limit_bytes) {
  return Object([&](JsonObjectWriter* object) {
    AddCount(object, "bytes", stats.spool_bytes());
    AddCount(object, "limit_bytes", limit_bytes);
    AddCount(object, "waiting_bytes", stats.waiting_bytes);
    // Readers take 0 for an empty spool, so events that wait for their claims count as a chunk.
    const std::uint64_t unclaimed = stats.deduplicated.waiting_requests > 0 ? 1 : 0;
    AddCount(object, "chunks_waiting", stats.chunks_waiting + unclaimed);
    AddNumber(object, "oldest_seconds", Seconds(stats.oldest));
    AddCount(object, "dead_letter_bytes", stats.dead_letter_bytes);
    if (stats.dead_letter_bytes > 0 && !stats.dead_letters_need_dictionary) {
      AddCount(object, "refillable_bytes", stats.dead_letter_bytes);
    }
    AddCount(object, "lately_unchecked", stats.deduplicated.lately_unchecked);
    object->AddText("id", fmt::format("{:08x}", stats.spool_id));
    if (stats.chunks_waiting > 0 && !stats.refusal.ok()) {
      object->AddText("refusal", Message(stats.refusal));
    }
  });
}

std::string ClockJson(const ClockError& error) {
  return Object([&](JsonObjectWriter* object) {
    AddNumber(object, "ahead_seconds", error.ahead_seconds);
    object->Add("corrected", error.is_corrected ? "true" : "false");
  });
}

std::string ReplicaJson(const CopierStats& copies) {
  return Object([&](JsonObjectWriter* object) {
    object->AddText("state", ToString(copies.state));
    object->AddText("peer", copies.peer);
    AddNumber(object, "behind_seconds", Seconds(copies.behind));
    AddCount(object, "waiting_bytes", copies.waiting_bytes);
  });
}

std::string ArchiveJson(const ArchiveState& archive) {
  return Object([&](JsonObjectWriter* object) {
    object->AddText("place", archive.place);
    AddTrouble(object, archive.trouble);
    AddNumber(object, "oldest_seconds", Seconds(archive.oldest));
    AddCount(object, "files", archive.files);
    AddCount(object, "left_out_chunks", archive.left_out);
  });
}

std::string ProblemsJson(const ClusterProblems& problems) {
  std::string text = "[";
  for (const ClusterProblem& problem : problems) {
    if (text.size() > 1) text += ',';
    text += Object([&](JsonObjectWriter* object) {
      object->AddText("kind", problem.kind.name());
      object->AddText("severity", ToString(problem.severity));
      object->AddText("text", TextWithBuckets(problem));
      object->AddText("next", problem.next);
    });
  }
  return text + "]";
}

// A collector does not relay the problems of an agent, but it relays this member.
void AddStuck(JsonObjectWriter* object, const ClusterProblems& problems) {
  const auto stuck = std::ranges::find_if(problems, [](const ClusterProblem& problem) {
    const ProblemKind& kind = problem.kind;
    return kind == "backlog" || kind == "disk_full" || kind == "disk_failed" ||
           kind == "disk_hangs";
  });
  if (stuck == problems.end()) return;
  object->Add("stuck", Object([&](JsonObjectWriter* member) {
                member->AddText("kind", stuck->kind.name());
                member->AddText("text", stuck->text);
              }));
}

std::string TotalsJson(const CollectorTotals& totals, const PipelineStats& stats) {
  return Object([&](JsonObjectWriter* object) {
    AddCount(object, "requests", totals.requests);
    AddCount(object, "bytes", totals.bytes);
    AddCount(object, "events_accepted", totals.events_accepted);
    AddCount(object, "events_rejected", totals.events_rejected);
    AddCount(object, "events_dropped", totals.events_dropped);
    AddCount(object, "duplicates", stats.deduplicated.all.duplicates);
    AddCount(object, "times_replaced", totals.times_replaced);
  });
}

std::string TodayJson(const DayUses& uses) {
  std::vector<std::pair<std::string, QuotaUse>> most;
  for (const auto& [tenant, day] : uses) most.emplace_back(tenant, day.use);
  std::stable_sort(most.begin(), most.end(),
                   [](const auto& a, const auto& b) { return a.second.bytes > b.second.bytes; });
  if (most.size() > StatusPage::kMaxOfToday) most.resize(StatusPage::kMaxOfToday);
  return Object([&](JsonObjectWriter* object) {
    for (const auto& [tenant, use] : most) {
      object->Add(tenant, Object([&use = use](JsonObjectWriter* used) {
                    AddCount(used, "requests", use.requests);
                    AddCount(used, "events", use.events);
                    AddCount(used, "bytes", use.bytes);
                  }));
    }
  });
}

}  // namespace

StatusPage::StatusPage(Sources sources, Instant now) : sources_(std::move(sources)), began_(now) {
  Sample(now);
}

void StatusPage::Sample(Instant now) {
  Point point{.when = now, .totals = sources_.metrics->Totals()};
  const std::lock_guard lock(mutex_);
  points_.push_back(std::move(point));
  // One that is as old as the window, or older, is what the rest is compared with.
  while (points_.size() > 2 && now - points_[1].when >= kWindow) points_.pop_front();
}

void StatusPage::AppendRates(const Point& now, std::string* out) const {
  const std::lock_guard lock(mutex_);
  const Point& then = points_.front();
  const double seconds = Seconds(now.when - then.when);
  const auto rate = [seconds](std::uint64_t after, std::uint64_t before) {
    return seconds > 0 ? static_cast<double>(after - before) / seconds : 0.0;
  };
  *out += Object([&](JsonObjectWriter* object) {
    AddNumber(object, "requests", rate(now.totals.requests, then.totals.requests));
    AddNumber(object, "events", rate(now.totals.events_accepted, then.totals.events_accepted));
    AddNumber(object, "bytes", rate(now.totals.bytes, then.totals.bytes));
  });
}

std::string StatusPage::Render(Instant now) const {
  const Point point{.when = now, .totals = sources_.metrics->Totals()};
  const PipelineStats stats = sources_.pipeline();
  const std::string not_ready = sources_.not_ready();
  std::string text;
  JsonObjectWriter object(&text);
  object.AddText("version", sources_.version);
  object.AddText("name", sources_.name());
  AddNumber(&object, "uptime_seconds", Seconds(now - began_));
  object.AddText("not_ready", not_ready);
  if (sources_.problems) {
    const ClusterProblems problems = sources_.problems();
    object.Add("problems", ProblemsJson(problems));
    AddStuck(&object, problems);
  }
  object.Add("ring", RingJson(sources_.ring()));
  if (const auto error = sources_.clock != nullptr ? sources_.clock->error() : std::nullopt) {
    object.Add("clock", ClockJson(*error));
  }
  object.Add("tenants", TenantsJson(*sources_.tenants()));
  object.Add("today", TodayJson(sources_.today()));
  AppendRates(point, object.Begin("per_second"));
  object.Add("totals", TotalsJson(point.totals, stats));
  object.Add("spool", SpoolJson(stats, sources_.spool_limit_bytes));
  if (stats.copies) object.Add("replica", ReplicaJson(*stats.copies));
  if (sources_.archive) object.Add("archive", ArchiveJson(sources_.archive()));
  AddNumber(&object, "lag_seconds", Seconds(stats.oldest));
  AddCount(&object, "connections", point.totals.connections);
  object.Add("refused", Object([&](JsonObjectWriter* refused) {
               for (const auto& [reason, count] : point.totals.refused) {
                 AddCount(refused, reason, count);
               }
             }));
  object.AddText("process_id", fmt::format("{:016x}", sources_.process_id));
  if (stats.writer != 0) AddCount(&object, "writer", stats.writer);
  object.End();
  return text + "\n";
}

}  // namespace carillon
