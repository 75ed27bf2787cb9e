#include "server/node/write/watermarks.h"

#include <algorithm>
#include <limits>

#include "base/time/clock.h"

namespace carillon {
namespace {

// These stand among the seals that are told to other nodes. A node that does not know one takes it
// for a writer that has left.
//
// The dc is complete up to the epoch.
constexpr std::uint64_t kSaysComplete = std::numeric_limits<std::uint64_t>::max();
// The cluster has listened from the epoch until heard_at. The dc means nothing.
constexpr std::uint64_t kSaysListened = kSaysComplete - 1;

// Writers fall silent *with* the last one of a dc if they were heard this shortly before it.
constexpr std::uint64_t kTogetherSeconds = 30;

void Update(const WriterOrigin& news, WriterOrigin* origin) {
  if (!news.address.empty()) origin->address = news.address;
  if (!news.user.empty()) origin->user = news.user;
  if (!news.cell.empty()) origin->cell = news.cell;
}

}  // namespace

void Watermarks::Heard::HandleSign(std::uint64_t heard_at) {
  if (at != 0 && heard_at >= at + kQuietSeconds) silence = EpochsFrom(at, heard_at);
  at = std::max(at, heard_at);
}

template <typename Visit>
void Watermarks::ForEachDc(const std::string& bucket, const Visit& visit) const {
  const auto dcs = writers_.find(bucket);
  if (dcs == writers_.end()) return;
  for (const auto& [dc, writers] : dcs->second) visit(dc, writers);
}

void Watermarks::HandleTime(std::uint64_t now_seconds, std::uint64_t max_future_seconds) {
  horizon_ = Epoch(now_seconds + max_future_seconds + kClockToleranceSeconds);
  if (now_seconds == latest_seconds_) return;
  outages_.Trim(now_seconds, kListedSeconds);
  latest_seconds_ = std::max(latest_seconds_, now_seconds);
  if (!IsFromFuture(latest_seconds_, now_seconds)) return;
  latest_seconds_ = now_seconds;
  const auto set_back = [&](Writers* writers) {
    for (auto& [number, writer] : writers->by_number) {
      if (writer.heard.sealed > horizon_) writer.heard.sealed = Seal::kNothing;
      writer.heard.at = std::min(writer.heard.at, now_seconds);
      writer.heard.silence = {};
    }
    if (writers->complete > horizon_) writers->complete.reset();
    writers->quiet_since = 0;
  };
  for (auto& [bucket, dcs] : writers_) {
    for (auto& [dc, writers] : dcs) set_back(&writers);
  }
  for (auto& [dc, writers] : of_all_buckets_) set_back(&writers);
}

Watermarks::Writers& Watermarks::WritersFor(const HeardSeal& heard) {
  return heard.seal.of_all_buckets() ? of_all_buckets_[heard.dc] : writers_[heard.bucket][heard.dc];
}

void Watermarks::Hear(const HeardSeal& heard, const WriterOrigin& origin) {
  const Seal& seal = heard.seal;
  if (seal.writer == kSaysComplete) return HearComplete(heard.bucket, heard.dc, seal.epoch);
  if (seal.writer == kSaysListened) {
    return outages_.HearListened({.first = seal.epoch, .limit = Epoch(heard.heard_at)});
  }
  if (seal.leaves() && seal.number() >= kReservedNumbers) return;
  Writers& writers = WritersFor(heard);
  Writer& writer = writers.by_number[seal.number()];
  writer.heard.sealed =
      std::max(writer.heard.sealed, seal.epoch > horizon_ ? Seal::kNothing : seal.epoch);
  writer.heard.has_left = writer.heard.has_left || seal.leaves();
  writer.heard.HandleSign(heard.heard_at);
  if (origin != WriterOrigin()) {
    if (writer.origin == nullptr) writer.origin = std::make_unique<WriterOrigin>();
    Update(origin, writer.origin.get());
  }
  if (writers.by_number.size() >= writers.trim_at) Trim(heard, &writers);
}

void Watermarks::HearAttempt(const HeardSeal& attempt) {
  const bool is_of_all = attempt.seal.of_all_buckets();
  const auto bucket = writers_.find(attempt.bucket);
  if (!is_of_all && bucket == writers_.end()) return;
  std::map<std::string, Writers>& dcs = is_of_all ? of_all_buckets_ : bucket->second;
  const auto dc = dcs.find(attempt.dc);
  if (dc == dcs.end()) return;
  const auto writer = dc->second.by_number.find(attempt.seal.number());
  if (writer != dc->second.by_number.end()) writer->second.heard.HandleSign(attempt.heard_at);
}

void Watermarks::HearComplete(const std::string& bucket, const std::string& dc, Epoch epoch) {
  if (epoch > horizon_) return;
  std::optional<Epoch>& complete = writers_[bucket][dc].complete;
  complete = std::max(complete.value_or(epoch), epoch);
}

void Watermarks::HandleListed(const std::string& bucket, const Marks& marks,
                              std::uint64_t now_seconds) {
  for (const auto& [dc, mark] : marks) HearComplete(bucket, dc, std::min(mark, Epoch(now_seconds)));
  const auto dcs = writers_.find(bucket);
  if (dcs == writers_.end()) return;
  for (auto& [dc, writers] : dcs->second) {
    std::uint64_t newest = 0;
    for (const Joined& one : Join(dc, writers, now_seconds)) {
      newest = std::max(newest, one.heard.at);
    }
    if (newest + kQuietSeconds <= now_seconds) writers.quiet_since = newest;
  }
}

std::vector<Watermarks::Joined> Watermarks::Join(const std::string& dc, const Writers& writers,
                                                 std::uint64_t now_seconds) const {
  const auto of_dc = of_all_buckets_.find(dc);
  const std::uint64_t live_from = outages_.Before(now_seconds, kWriterLifeSeconds);
  const auto fell_silent_with_all = [&](std::uint64_t at) {
    return at <= writers.quiet_since && at + kTogetherSeconds >= writers.quiet_since;
  };
  const auto has_just_returned = [&](const Writer& writer) {
    const EpochRange& silence = writer.heard.silence;
    return writers.quiet_since != 0 && fell_silent_with_all(silence.first.value()) &&
           silence.limit.value() >= live_from;
  };
  bool was_cut_off = false;
  std::vector<Joined> all;
  all.reserve(writers.by_number.size());
  for (const auto& [number, writer] : writers.by_number) {
    Joined& one =
        all.emplace_back(Joined{.number = number, .heard = writer.heard, .of_bucket = &writer});
    was_cut_off = was_cut_off || has_just_returned(writer);
    if (of_dc == of_all_buckets_.end()) continue;
    const auto found = of_dc->second.by_number.find(number);
    if (found == of_dc->second.by_number.end()) continue;
    one.of_all = &found->second;
    one.heard.sealed = std::max(one.heard.sealed, one.of_all->heard.sealed);
    one.heard.at = std::max(one.heard.at, one.of_all->heard.at);
    one.heard.has_left = one.heard.has_left || one.of_all->heard.has_left;
    was_cut_off = was_cut_off || has_just_returned(*one.of_all);
  }
  for (Joined& one : all) {
    one.is_recent =
        one.heard.at >= live_from || (was_cut_off && fell_silent_with_all(one.heard.at));
  }
  return all;
}

// Each list looks at every writer, and each run of a short program is a new one. A writer that has
// left stays while it is listed, because a node that has missed its last seal would list it as
// given up. A silent one stays longer, because it may return with a seal for all its buckets only.
void Watermarks::Trim(const HeardSeal& heard, Writers* writers) const {
  constexpr std::size_t kMinGrowth = 64;
  const std::uint64_t now = std::max(latest_seconds_, heard.heard_at);
  const std::uint64_t listed_from = outages_.Before(now, kListedSeconds);
  std::vector<Joined> live;
  std::vector<Joined> former;
  const std::vector<Joined> all = Join(heard.dc, *writers, now);
  const Joined& greatest =
      *std::ranges::max_element(all, {}, [](const Joined& one) { return one.heard.sealed; });
  for (const Joined& one : all) {
    if (&one == &greatest) continue;
    // Without the last seal for all buckets, the writer would seem silent in each of them.
    const bool is_obsolete =
        one.heard.has_left && one.heard.at < listed_from && !heard.seal.of_all_buckets();
    if (is_obsolete) {
      writers->by_number.erase(one.number);
    } else {
      (one.is_live() ? live : former).push_back(one);
    }
  }
  std::ranges::stable_sort(former, std::greater(), [](const Joined& one) { return one.heard.at; });
  for (std::size_t i = kMaxFormerWriters; i < former.size(); ++i) {
    writers->by_number.erase(former[i].number);
  }
  if (live.size() > kMaxWriters) Fold(std::move(live), writers);
  writers->trim_at = writers->by_number.size() * 9 / 8 + kMinGrowth;
}

// Replaces the writers that were heard longest ago by one that is as slow as the slowest of them,
// and lives as long as the last. So the limit delays seconds, and completes none.
void Watermarks::Fold(std::vector<Joined> live, Writers* writers) {
  std::ranges::stable_sort(live, {}, [](const Joined& one) { return one.heard.at; });
  live.resize(live.size() - kMaxWriters + 1);
  const Joined slowest =
      *std::ranges::min_element(live, {}, [](const Joined& one) { return one.heard.sealed; });
  Writer folded{.heard = {.sealed = slowest.heard.sealed, .at = live.back().heard.at},
                .origin = std::move(writers->by_number.at(slowest.number).origin)};
  for (const Joined& one : live) writers->by_number.erase(one.number);
  // A number that no writer raises, and that another node gives only to an equal seal.
  constexpr std::uint64_t kOdd = 0x9e3779b97f4a7c15;
  const std::uint64_t number = (slowest.number + folded.heard.sealed.value()) * kOdd;
  writers->by_number[number % kReservedNumbers] = std::move(folded);
}

Watermarks::Known Watermarks::KnownOf(const std::string& bucket, std::uint64_t now_seconds) const {
  Known known;
  ForEachDc(bucket, [&](const std::string& dc, const Writers& writers) {
    KnownOfDc& of_dc = known[dc];
    of_dc.complete = writers.complete;
    for (const Joined& one : Join(dc, writers, now_seconds)) {
      of_dc.greatest = std::max(of_dc.greatest, one.heard.sealed);
      if (one.heard.has_left && !one.is_recent) continue;
      of_dc.seals.emplace_back(one.number,
                               one.heard.has_left ? Epoch(kMaxEpoch) : one.heard.sealed);
    }
  });
  return known;
}

Watermarks::Marks Watermarks::MarksAfter(const Known& known, const std::string& bucket,
                                         std::uint64_t now_seconds) const {
  Marks marks;
  ForEachDc(bucket, [&](const std::string& dc, const Writers& writers) {
    const auto then = known.find(dc);
    if (then == known.end()) return;
    if (then->second.complete) marks[dc] = *then->second.complete;
    Epoch mark = then->second.greatest;
    auto seal = then->second.seals.begin();
    const auto end = then->second.seals.end();
    for (const Joined& one : Join(dc, writers, now_seconds)) {
      if (!one.is_recent) continue;
      while (seal != end && seal->first < one.number) ++seal;
      if (seal == end || seal->first != one.number) return;  // it had sealed nothing then
      mark = std::min(mark, seal->second);
    }
    // A writer's clock may be ahead.
    if (mark > Seal::kNothing) marks[dc] = std::max(marks[dc], std::min(mark, Epoch(now_seconds)));
  });
  return marks;
}

bool Watermarks::HasLiveWriter(const std::string& bucket, const std::string& dc,
                               std::uint64_t now_seconds) const {
  bool has_one = false;
  ForEachDc(bucket, [&](const std::string& name, const Writers& writers) {
    if (name == dc) has_one = std::ranges::any_of(Join(dc, writers, now_seconds), &Joined::is_live);
  });
  return has_one;
}

std::vector<WriterStatus> Watermarks::WritersOf(const std::string& bucket,
                                                std::uint64_t now_seconds) const {
  const std::uint64_t listed_from = outages_.Before(now_seconds, kListedSeconds);
  std::vector<WriterStatus> listed;
  ForEachDc(bucket, [&](const std::string& dc, const Writers& writers) {
    for (const Joined& one : Join(dc, writers, now_seconds)) {
      if (!one.is_recent && one.heard.at < listed_from) continue;
      const WriterState former = one.heard.has_left ? WriterState::kLeft : WriterState::kGivenUp;
      WriterStatus& status =
          listed.emplace_back(WriterStatus{.dc = dc,
                                           .number = one.number,
                                           .sealed = one.heard.sealed,
                                           .heard_at = one.heard.at,
                                           .state = one.is_live() ? WriterState::kLive : former});
      for (const Writer* writer : {one.of_bucket, one.of_all}) {
        if (writer != nullptr && writer->origin != nullptr) Update(*writer->origin, &status.origin);
      }
    }
  });
  return listed;
}

std::vector<HeardSeal> Watermarks::SealsOf(const std::string& bucket,
                                           std::uint64_t now_seconds) const {
  std::vector<HeardSeal> seals;
  const auto add = [&](const std::string& dc, std::uint64_t writer, const Heard& of) {
    seals.push_back(
        {.bucket = bucket,
         .dc = dc,
         .seal = {.writer = writer | (of.has_left ? Seal::kLeaves : 0), .epoch = of.sealed},
         .heard_at = of.at});
  };
  for (const EpochRange& range : outages_.Listened(now_seconds)) {
    add("1", kSaysListened, {.sealed = range.first, .at = range.limit.value()});
  }
  const std::uint64_t live_from = outages_.Before(now_seconds, kWriterLifeSeconds);
  for (const auto& [dc, writers] : of_all_buckets_) {
    for (const auto& [number, writer] : writers.by_number) {
      if (writer.heard.at >= live_from) add(dc, number | Seal::kOfAllBuckets, writer.heard);
    }
  }
  ForEachDc(bucket, [&](const std::string& dc, const Writers& writers) {
    const std::vector<Joined> all = Join(dc, writers, now_seconds);
    const auto greatest = std::ranges::max_element(
        all, {}, [](const Joined& one) { return one.of_bucket->heard.sealed; });
    for (const Joined& one : all) {
      if (one.is_recent || &one == &*greatest) add(dc, one.number, one.of_bucket->heard);
    }
    if (writers.complete) add(dc, kSaysComplete, {.sealed = *writers.complete});
  });
  return seals;
}

}  // namespace carillon
