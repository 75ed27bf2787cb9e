#include "server/node/write/watermarks.h"

#include <algorithm>
#include <utility>

#include "base/time/clock.h"
#include "ring/changes/bucket_change.h"

namespace carillon {

WriterTable::Context Watermarks::ContextOf(const std::string& dc, bool is_of_all) const {
  const auto of_all = is_of_all ? of_all_buckets_.end() : of_all_buckets_.find(dc);
  return {.now = now_,
          .live_from = live_from_,
          .listed_from = listed_from_,
          .of_all = of_all == of_all_buckets_.end() ? nullptr : &of_all->second};
}

WriterTable::Context Watermarks::ContextToChange(const std::string& dc, bool is_of_all) {
  WriterTable::Context context = ContextOf(dc, is_of_all);
  context.sequence = &sequence_;
  return context;
}

template <typename Visit>
void Watermarks::ForEachTable(const Visit& visit) {
  for (auto& [dc, table] : of_all_buckets_) visit(&table, ContextToChange(dc, /*is_of_all=*/true));
  for (auto& [name, bucket] : buckets_) {
    for (auto& [dc, table] : bucket.dcs) visit(&table, ContextToChange(dc));
  }
}

void Watermarks::Judge() {
  const std::uint64_t before = std::exchange(live_from_, outages_.Before(now_, kWriterLifeSeconds));
  listed_from_ = outages_.Before(now_, kListedSeconds);
  if (live_from_ == before) return;
  ForEachTable([&](WriterTable* table, const WriterTable::Context& context) {
    if (table->has_live_writer() || live_from_ < before) table->Judge(context);
  });
}

void Watermarks::HandleTime(std::uint64_t now_seconds, std::uint64_t max_future_seconds) {
  horizon_ = Epoch(now_seconds + max_future_seconds + kClockToleranceSeconds);
  if (now_seconds == std::exchange(now_, now_seconds)) return;
  outages_.Trim(now_, kListedSeconds);
  Judge();
  latest_ = std::max(latest_, now_);
  if (!IsFromFuture(latest_, now_)) return;
  latest_ = now_;
  ForEachTable([this](WriterTable* table, const WriterTable::Context& context) {
    table->SetBack(horizon_, context);
  });
  for (auto& [name, bucket] : buckets_) bucket.positions.clear();
}

void Watermarks::HandleOutage(const EpochRange& seconds) {
  outages_.Add(seconds);
  Judge();
}

// A seal can reach a node before the state that has created its bucket.
void Watermarks::HandleState(const ClusterState& state) {
  if (state.version == std::exchange(version_, state.version)) return;
  std::erase_if(buckets_, [&](const auto& one) {
    const auto& [name, bucket] = one;
    if (bucket.generation > state.version) return false;
    return !state.buckets.contains(name) || GenerationOfBucket(state, name) != bucket.generation;
  });
  for (const auto& [name, properties] : state.buckets) {
    buckets_.try_emplace(name, Bucket{.generation = GenerationOfBucket(state, name)});
  }
}

Watermarks::Bucket* Watermarks::BucketFor(const std::string& name,
                                          std::optional<StateVersion> generation) {
  const auto found = buckets_.find(name);
  if (found != buckets_.end() && (!generation || generation == found->second.generation)) {
    return &found->second;
  }
  const bool is_new =
      generation > version_ && (found == buckets_.end() || generation > found->second.generation);
  if (!is_new) return nullptr;
  return &buckets_.insert_or_assign(name, Bucket{.generation = *generation}).first->second;
}

const Watermarks::Tables& Watermarks::TablesOf(const std::string& bucket) const {
  static const Tables kNone;
  const auto found = buckets_.find(bucket);
  return found == buckets_.end() ? kNone : found->second.dcs;
}

SealBefore Watermarks::HearLine(Bucket* bucket, HeardSealLine line, bool is_direct,
                                const WriterOrigin& origin) {
  Seal& seal = line.seal;
  if (seal.leaves() && seal.number() >= Seal::kNumbers) return {};
  if (seal.epoch > horizon_) seal.epoch = Seal::kNothing;
  // Another clock may be ahead: its writers do not live longer for it.
  line.heard_at = std::min(line.heard_at, now_);
  line.shared_at = std::min(line.shared_at, now_);
  if (!seal.of_all_buckets()) {
    if (bucket == nullptr) return {};
    return bucket->dcs[line.dc].Hear(line, is_direct, origin, ContextToChange(line.dc));
  }
  const std::uint64_t sequence = sequence_;
  const SealBefore before = of_all_buckets_[line.dc].Hear(
      line, is_direct, origin, ContextToChange(line.dc, /*is_of_all=*/true));
  if (sequence_ != sequence) HandleOfAll(line.dc, seal.number());
  return before;
}

void Watermarks::HandleOfAll(const std::string& dc, std::uint64_t number) {
  const WriterTable::Context context = ContextToChange(dc);
  for (auto& [name, bucket] : buckets_) {
    const auto table = bucket.dcs.find(dc);
    if (table != bucket.dcs.end()) table->second.HandleOfAll(number, context);
  }
}

SealBefore Watermarks::Hear(const HeardSeal& heard, const WriterOrigin& origin) {
  std::optional<StateVersion> generation;
  if (heard.seal.stamp != 0) generation = heard.seal.generation;
  return HearLine(BucketFor(heard.bucket, generation),
                  {.dc = heard.dc, .seal = heard.seal, .heard_at = heard.heard_at},
                  /*is_direct=*/true, origin);
}

void Watermarks::HearAttempt(const std::string& bucket, const std::string& dc, const Seal& seal) {
  const bool is_of_all = seal.of_all_buckets();
  Bucket* const known = BucketFor(bucket, std::nullopt);
  if (seal.leaves() || (!is_of_all && known == nullptr)) return;
  Tables& tables = is_of_all ? of_all_buckets_ : known->dcs;
  const auto table = tables.find(dc);
  if (table == tables.end()) return;
  table->second.HearSign(seal.number(), ContextToChange(dc, is_of_all));
  if (is_of_all) HandleOfAll(dc, seal.number());
}

void Watermarks::HandleListed(const std::string& bucket, const Marks& marks) {
  Bucket* const known = BucketFor(bucket, std::nullopt);
  if (known == nullptr) return;
  for (auto& [dc, table] : known->dcs) {
    const auto mark = marks.find(dc);
    if (mark != marks.end()) table.HearComplete(std::min(mark->second, Epoch(now_)));
    table.HandleListed(now_);
  }
}

LogPosition Watermarks::PositionOf(const std::string& bucket, const NodeId& peer) const {
  const auto known = buckets_.find(bucket);
  if (known == buckets_.end()) return {};
  const auto position = known->second.positions.find(peer);
  return position == known->second.positions.end() ? LogPosition() : position->second;
}

WriterNews Watermarks::NewsOf(const std::string& bucket, const LogPosition& since,
                              std::uint64_t boot) const {
  WriterNews news{.position = {.boot = boot, .sequence = sequence_},
                  .listened = outages_.Listened(now_)};
  const std::uint64_t sequence = since.boot == boot ? since.sequence : 0;
  for (const auto& [dc, table] : of_all_buckets_) table.AddNews(dc, sequence, &news.seals);
  for (HeardSealLine& line : news.seals) line.seal.writer |= Seal::kOfAllBuckets;
  const auto known = buckets_.find(bucket);
  if (known == buckets_.end()) return news;
  news.generation = known->second.generation;
  for (const auto& [dc, table] : known->second.dcs) {
    table.AddNews(dc, sequence, &news.seals);
    if (table.complete()) news.complete[dc] = *table.complete();
  }
  return news;
}

void Watermarks::HearNews(const std::string& bucket, const NodeId& peer, const WriterNews& news) {
  constexpr std::uint64_t kSkewSeconds = 2;
  for (const EpochRange& range : news.listened) {
    outages_.HearListened({.first = range.first, .limit = std::min(range.limit, Epoch(now_))});
  }
  Judge();
  Bucket* const known = BucketFor(bucket, news.generation);
  // What this node's clock has cut must come again, because that clock may be the wrong one.
  bool is_cut = false;
  for (const HeardSealLine& line : news.seals) {
    is_cut = is_cut || line.seal.epoch > horizon_ || line.heard_at > now_ + kSkewSeconds;
    HearLine(known, line, /*is_direct=*/false, {});
  }
  if (known == nullptr) return;
  for (const auto& [dc, epoch] : news.complete) {
    if (epoch <= horizon_) known->dcs[dc].HearComplete(epoch);
  }
  // An older reply may set the position back, which only repeats some news.
  if (!is_cut) known->positions[peer] = news.position;
}

Watermarks::Known Watermarks::KnownOf(const std::string& bucket) const {
  Known known;
  for (const auto& [dc, table] : TablesOf(bucket)) {
    known[dc] = {.generation = buckets_.at(bucket).generation,
                 .sealed = table.sealed(),
                 .arrivals = table.arrivals(),
                 .complete = table.complete()};
  }
  return known;
}

Watermarks::Marks Watermarks::MarksAfter(const Known& known, const std::string& bucket) const {
  Marks marks;
  for (const auto& [dc, table] : TablesOf(bucket)) {
    const auto found = known.find(dc);
    if (found == known.end()) continue;
    const KnownOfDc& then = found->second;
    if (then.generation != buckets_.at(bucket).generation) continue;
    if (then.complete) marks[dc] = *then.complete;
    // Of a writer that has turned up since, nobody knows what it had sealed then.
    if (then.arrivals != table.arrivals() || then.sealed <= Seal::kNothing) continue;
    // A writer's clock may be ahead.
    marks[dc] = std::max(marks[dc], std::min(then.sealed, Epoch(now_)));
  }
  return marks;
}

bool Watermarks::WasComplete(const std::string& bucket, const std::string& dc, Epoch epoch) const {
  const Tables& tables = TablesOf(bucket);
  const auto table = tables.find(dc);
  return table != tables.end() && table->second.complete() >= epoch;
}

bool Watermarks::HasLiveWriter(const std::string& bucket, const std::string& dc) const {
  const Tables& tables = TablesOf(bucket);
  const auto table = tables.find(dc);
  return table != tables.end() && table->second.has_live_writer();
}

std::vector<MissingWriter> Watermarks::GivenUpIn(const std::string& bucket, const std::string& dc,
                                                 const EpochRange& range) const {
  std::vector<MissingWriter> writers;
  for (const auto& [of, table] : TablesOf(bucket)) {
    if (!dc.empty() && of != dc) continue;
    table.AddGivenUp(of, range, kListedSeconds, ContextOf(of), &writers);
  }
  return writers;
}

Watermarks::Overdue Watermarks::OverdueIn(const std::string& bucket, const std::string& dc,
                                          const EpochRange& range, Epoch overdue) const {
  Overdue all{.writers = {}, .waited_to = overdue};
  for (const auto& [of, table] : TablesOf(bucket)) {
    if (!dc.empty() && of != dc) continue;
    all.waited_to = std::min(all.waited_to, table.AddOverdue(of, range, overdue, &all.writers));
  }
  return all.writers.empty() ? Overdue() : all;
}

std::vector<WriterStatus> Watermarks::WritersOf(const std::string& bucket) const {
  std::vector<WriterStatus> writers;
  for (const auto& [dc, table] : TablesOf(bucket)) table.AddStatus(dc, ContextOf(dc), &writers);
  return writers;
}

}  // namespace carillon
