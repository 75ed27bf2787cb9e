#include "server/writer_monitor.h"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <utility>

#include "base/model/system_buckets.h"
#include "base/process/log.h"
#include "base/text/units.h"
#include "base/time/event_time.h"
#include "feed/bucket_store.h"
#include "server/catalog/copy_reports.h"
#include "server/members/member_reports.h"
#include "server/members/writer_reports.h"
#include "server/node/node.h"
#include "server/shell/metrics.h"
#include "server/shell/server_core.h"

namespace carillon {
namespace {

constexpr Duration kWatchWritersEvery = std::chrono::seconds(5);
// Of a bucket without known writers. A new writer's seals may all reach other nodes.
constexpr Duration kLookForWritersEvery = std::chrono::seconds(60);

bool IsLiveWriter(const WriterStatus& writer) {
  return writer.state == WriterState::kLive;
}

}  // namespace

struct WriterMonitor::Published {
  std::mutex mutex;  // guards the vectors
  ClusterProblems advice;
  std::vector<Metrics::Sample> ages;
  std::vector<Metrics::Sample> writers;
  std::atomic<std::uint64_t> given_up = 0;
};

WriterMonitor::WriterMonitor(ServerCore* core, MemberReports* members, const Runtime& runtime)
    : core_(core),
      members_(members),
      store_(runtime.store),
      published_(std::make_shared<Published>()),
      tasks_(runtime.scheduler) {
  const auto reader_of = [this](auto Published::*field) {
    return [published = published_, field](const auto&... /*node*/) {
      const std::lock_guard lock(published->mutex);
      return published.get()->*field;
    };
  };
  core->AddProblemSource(reader_of(&Published::advice));
  Metrics* const metrics = core->metrics();
  metrics->AddSamples("watermark_age_seconds",
                      "Seconds that have ended and are not complete, for each bucket and dc with "
                      "live writers. One node reports a bucket.",
                      reader_of(&Published::ages));
  metrics->AddSamples("live_writers",
                      "Writers that seal seconds, by bucket and dc. One node reports a bucket.",
                      reader_of(&Published::writers));
  metrics->AddCounter(
      "writers_given_up_total",
      "Writers that were silent for 120 s, in the buckets that this node reports.",
      [published = published_] { return static_cast<double>(published->given_up.load()); });
}

void WriterMonitor::Start() {
  tasks_.Add(
      {.name = "writers", .first_pause = kWatchWritersEvery, .step = [this] { return Step(); }});
}

WriterList WriterMonitor::KnownWriters(const std::string& bucket) const {
  WriterList list{.now_seconds = store_->NowSeconds()};
  core_->node()->Look(
      [&](const Node& node) { list.writers = node.watermarks().WritersOf(bucket); });
  return list;
}

// The nodes answer a list with the seals that they have heard.
StatusOr<WriterList> WriterMonitor::ListOwn(const std::string& bucket) const {
  const std::uint64_t now = store_->NowSeconds();
  ASSIGN_OR_RETURN(const SecondsAnswer page,
                   store_->ListSeconds(bucket, EpochsFrom(now, now + 1),
                                       {.allow_partial = true, .max_chunks = 1}));
  WriterList list = KnownWriters(bucket);
  list.watermarks.insert(page.watermarks.begin(), page.watermarks.end());
  list.partial = page.partial;
  return list;
}

void WriterMonitor::AddReports(const std::string& bucket, WriterList* list) const {
  list->writers =
      MergeWriters(std::move(list->writers),
                   members_->AwaitReports(fmt::format("{}{}", MemberReports::kWriters, bucket)));
  list->collectors = members_->collectors()->NamesOfWriters();
  for (const v1::Copy& copy : copies_->Known()) {
    if (copy.has_replication()) list->replications[copy.replication().writer()] = copy.peer();
  }
}

StatusOr<WriterList> WriterMonitor::List(const std::string& bucket) const {
  ASSIGN_OR_RETURN(WriterList list, ListOwn(bucket));
  AddReports(bucket, &list);
  return list;
}

Duration WriterMonitor::Step() {
  const SharedState state = core_->node()->state();
  const BucketStore::IsOwner is_owner = store_->Ownership();
  const ChunkKey key{.epoch = Epoch(0), .dc = "1", .cell = "writers", .type = "watch"};
  auto before = std::exchange(watched_, {});
  for (const auto& [bucket, properties] : state->buckets) {
    if (tasks_.stopping()) break;
    if (IsSystemBucket(bucket) && IsSystemBucket(bucket, properties)) continue;
    if (!is_owner(bucket, key)) {
      CheckSilence(bucket);
      continue;
    }
    if (auto known = before.extract(bucket)) watched_.insert(std::move(known));
    Watch(bucket, &watched_.try_emplace(bucket, Watched{WriterWatch(bucket)}).first->second);
  }
  Publish();
  return kWatchWritersEvery;
}

// Only after a list does a node know that all writers are silent, and may be cut off (Watermarks).
void WriterMonitor::CheckSilence(const std::string& bucket) const {
  const WriterList known = KnownWriters(bucket);
  std::map<std::string, std::uint64_t> newest;
  for (const WriterStatus& writer : known.writers) {
    if (IsLiveWriter(writer)) newest[writer.dc] = std::max(newest[writer.dc], writer.heard_at);
  }
  const bool is_quiet = std::ranges::any_of(newest, [&](const auto& dc) {
    return known.SecondsSince(dc.second) >= WriterTable::kQuietSeconds;
  });
  if (is_quiet) (void)ListOwn(bucket);  // the next step tries again
}

void WriterMonitor::Watch(const std::string& bucket, Watched* watched) {
  const Instant now = store_->clock().Now();
  const bool has_writers = !watched->watch.numbers().empty() ||
                           std::ranges::any_of(KnownWriters(bucket).writers, IsLiveWriter);
  if (!has_writers && now < watched->listed_at + kLookForWritersEvery) return;
  watched->listed_at = now;
  // A cluster that cannot list has problems of its own.
  WriterList list = ListOwn(bucket).value_or(WriterList{.partial = true});
  if (!list.partial && watched->watch.NeedsReports(list)) {
    AddReports(bucket, &list);
  } else {
    list.writers = MergeWriters(std::move(list.writers), {});
  }
  RecordGivenUp(bucket, list, watched->watch.Observe(list, store_->clock().Now()));
}

void WriterMonitor::RecordGivenUp(const std::string& bucket, const WriterList& list,
                                  const std::vector<WriterStatus>& given_up) {
  constexpr std::size_t kMaxLines = 10;
  if (given_up.empty()) return;
  published_->given_up += given_up.size();
  for (std::size_t i = 0; i < std::min(given_up.size(), kMaxLines); ++i) {
    const WriterStatus& writer = given_up[i];
    LogWarning("gave up {} in bucket {}, dc {}, after {} of silence; its events after {} are late",
               NameOfWriter(list, writer), bucket, writer.dc,
               FormatSeconds(static_cast<double>(list.SecondsSince(writer.heard_at))),
               TextOfTime(static_cast<std::int64_t>(writer.sealed.value()) * kSecondUs));
  }
  if (given_up.size() > kMaxLines) {
    LogWarning("gave up {} more in bucket {}: carillon seconds --writers --bucket {}",
               Counted(given_up.size() - kMaxLines, "writer"), bucket, bucket);
  }
  // A node that starts takes its newest stored seal for the beginning of its outage. Without a new
  // one, a restart of all nodes makes seconds wait for these writers once more. This leave is older
  // than any seal, so it changes no writer.
  const WriterStatus& first = given_up.front();
  Commit leave = CommitOfLeave(bucket, first.dc, first.Name(), Epoch(list.now_seconds));
  leave.seal->stamp = 1;
  (void)store_->CommitSecond(std::move(leave));
}

void WriterMonitor::Publish() {
  const std::lock_guard lock(published_->mutex);
  published_->advice.clear();
  published_->ages.clear();
  published_->writers.clear();
  for (const auto& [bucket, watched] : watched_) {
    std::ranges::copy(watched.watch.advice(), std::back_inserter(published_->advice));
    for (const auto& [dc, numbers] : watched.watch.numbers()) {
      const std::map<std::string, std::string> labels = {{"bucket", bucket}, {"dc", dc}};
      published_->writers.push_back({labels, static_cast<double>(numbers.writers)});
      if (!numbers.age_seconds) continue;
      published_->ages.push_back({labels, static_cast<double>(*numbers.age_seconds)});
    }
  }
}

}  // namespace carillon
