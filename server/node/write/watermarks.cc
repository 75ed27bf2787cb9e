#include "server/node/write/watermarks.h"

#include <algorithm>
#include <limits>

#include "base/time/clock.h"

namespace carillon {
namespace {

// Says up to where a dc is complete, among seals that are told to other nodes. Those of earlier
// versions take it for a writer that has been gone for long.
constexpr std::uint64_t kSaysComplete = std::numeric_limits<std::uint64_t>::max();

// Each list looks at every writer, and each run of a short program is a new one. A writer that has
// left stays until no node repeats its seals, or as long as it has the greatest seal.
// `whole` returns a writer with what it has said for all its buckets.
template <typename Writers, typename Whole>
void ForgetDeparted(Writers* writers, const Whole& whole) {
  const auto greatest = [&](const auto& key) {
    return std::ranges::max_element(*writers, {}, key)->first;
  };
  const std::uint64_t own = greatest([](const auto& one) { return one.second.sealed; });
  const std::uint64_t any = greatest([&](const auto& one) { return whole(one).sealed; });
  const std::uint64_t newest =
      writers->at(greatest([](const auto& one) { return one.second.heard_at; })).heard_at;
  std::erase_if(*writers, [&](const auto& one) {
    const auto writer = whole(one);
    return writer.has_left && writer.heard_at + 2 * Watermarks::kWriterLifeSeconds < newest &&
           one.first != own && one.first != any;
  });
}

}  // namespace

void Watermarks::Writer::Hear(const Seal& seal, std::uint64_t heard) {
  sealed = std::max(sealed, seal.epoch);
  heard_at = std::max(heard_at, heard);
  has_left = has_left || seal.leaves();
}

void Watermarks::HandleTime(std::uint64_t now_seconds, std::uint64_t max_future_seconds) {
  horizon_ = Epoch(now_seconds + max_future_seconds + kClockToleranceSeconds);
  latest_seconds_ = std::max(latest_seconds_, now_seconds);
  if (!IsFromFuture(latest_seconds_, now_seconds)) return;
  latest_seconds_ = now_seconds;
  const auto set_back = [&](Writers* writers) {
    for (auto& [number, writer] : *writers) {
      if (writer.sealed > horizon_) writer.sealed = Seal::kNothing;
      writer.heard_at = std::min(writer.heard_at, now_seconds);
    }
  };
  for (auto& [name, writers] : writers_) set_back(&writers);
  for (auto& [dc, writers] : of_all_buckets_) set_back(&writers);
  std::erase_if(complete_, [this](const auto& one) { return one.second > horizon_; });
}

void Watermarks::Hear(const HeardSeal& heard) {
  if (heard.seal.writer == kSaysComplete) {
    return HearComplete(heard.bucket, heard.dc, heard.seal.epoch);
  }
  Writers& writers =
      heard.seal.of_all_buckets() ? of_all_buckets_[heard.dc] : writers_[{heard.bucket, heard.dc}];
  Writer& writer = writers[heard.seal.number()];
  const bool leaves = heard.seal.leaves() && !writer.has_left;
  Seal seal = heard.seal;
  if (seal.epoch > horizon_) seal.epoch = Seal::kNothing;
  writer.Hear(seal, heard.heard_at);
  if (leaves && !heard.seal.of_all_buckets()) {
    ForgetDeparted(&writers,
                   [&](const auto& one) { return Find(heard.dc, one.first, one.second); });
  }
  if (writers.size() > kMaxWriters) ForgetOldest(heard.dc, &writers);
}

void Watermarks::ForgetOldest(const std::string& dc, Writers* writers) const {
  const auto heard_at = [&](const auto& one) { return Find(dc, one.first, one.second).heard_at; };
  writers->erase(
      std::min_element(writers->begin(), writers->end(),
                       [&](const auto& a, const auto& b) { return heard_at(a) < heard_at(b); }));
}

void Watermarks::HearComplete(const std::string& bucket, const std::string& dc, Epoch epoch) {
  if (epoch > horizon_) return;
  Epoch& complete = complete_[{bucket, dc}];
  complete = std::max(complete, epoch);
}

// With what the writer said for all its buckets.
Watermarks::Writer Watermarks::Find(const std::string& dc, std::uint64_t number,
                                    Writer writer) const {
  const auto of_dc = of_all_buckets_.find(dc);
  if (of_dc == of_all_buckets_.end()) return writer;
  const auto found = of_dc->second.find(number);
  if (found == of_dc->second.end()) return writer;
  writer.sealed = std::max(writer.sealed, found->second.sealed);
  writer.heard_at = std::max(writer.heard_at, found->second.heard_at);
  writer.has_left = writer.has_left || found->second.has_left;
  return writer;
}

Watermarks::Known Watermarks::KnownOf(const std::string& bucket) const {
  Known known;
  for (auto it = writers_.lower_bound({bucket, ""});
       it != writers_.end() && it->first.first == bucket; ++it) {
    const std::string& dc = it->first.second;
    for (const auto& [number, writer] : it->second) {
      known.seals.emplace(std::pair(dc, number), Find(dc, number, writer).sealed);
    }
  }
  for (auto it = complete_.lower_bound({bucket, ""});
       it != complete_.end() && it->first.first == bucket; ++it) {
    known.complete.emplace(it->first.second, it->second);
  }
  return known;
}

Watermarks::Marks Watermarks::MarksAfter(const Known& known, const std::string& bucket,
                                         std::uint64_t now_seconds) const {
  Marks marks = known.complete;
  for (auto it = writers_.lower_bound({bucket, ""});
       it != writers_.end() && it->first.first == bucket; ++it) {
    const std::string& dc = it->first.second;
    std::optional<Epoch> greatest;
    std::optional<Epoch> least_live;
    bool is_new = false;  // a live writer that had sealed nothing then
    for (const auto& [number, one] : it->second) {
      const auto sealed = known.seals.find({dc, number});
      const bool live = Find(dc, number, one).IsLive(now_seconds);
      if (sealed == known.seals.end()) {
        is_new = is_new || live;
        continue;
      }
      greatest = std::max(greatest.value_or(sealed->second), sealed->second);
      if (live) least_live = std::min(least_live.value_or(sealed->second), sealed->second);
    }
    const std::optional<Epoch> mark = least_live ? least_live : greatest;
    if (is_new || !mark || *mark <= Seal::kNothing) continue;
    // A writer's clock may be ahead.
    marks[dc] = std::max(marks[dc], std::min(*mark, Epoch(now_seconds)));
  }
  return marks;
}

bool Watermarks::HasLiveWriter(const std::string& bucket, const std::string& dc,
                               std::uint64_t now_seconds) const {
  const auto writers = writers_.find({bucket, dc});
  return writers != writers_.end() &&
         std::any_of(writers->second.begin(), writers->second.end(), [&](const auto& one) {
           return Find(dc, one.first, one.second).IsLive(now_seconds);
         });
}

std::vector<HeardSeal> Watermarks::SealsOf(const std::string& bucket,
                                           std::uint64_t now_seconds) const {
  std::vector<HeardSeal> seals;
  const auto is_recent = [now_seconds](const Writer& writer) {
    return writer.heard_at + kWriterLifeSeconds >= now_seconds;
  };
  const auto add = [&](const std::string& dc, std::uint64_t writer, const Writer& of) {
    seals.push_back(
        {.bucket = bucket,
         .dc = dc,
         .seal = {.writer = writer | (of.has_left ? Seal::kLeaves : 0), .epoch = of.sealed},
         .heard_at = of.heard_at});
  };
  for (auto it = writers_.lower_bound({bucket, ""});
       it != writers_.end() && it->first.first == bucket; ++it) {
    const auto greatest = std::max_element(
        it->second.begin(), it->second.end(),
        [](const auto& a, const auto& b) { return a.second.sealed < b.second.sealed; });
    for (const auto& one : it->second) {
      if (is_recent(Find(it->first.second, one.first, one.second)) ||
          one.first == greatest->first) {
        add(it->first.second, one.first, one.second);
      }
    }
  }
  for (const auto& [dc, writers] : of_all_buckets_) {
    for (const auto& [number, writer] : writers) {
      if (is_recent(writer)) add(dc, number | Seal::kOfAllBuckets, writer);
    }
  }
  for (auto it = complete_.lower_bound({bucket, ""});
       it != complete_.end() && it->first.first == bucket; ++it) {
    add(it->first.second, kSaysComplete, {.sealed = it->second});
  }
  return seals;
}

}  // namespace carillon
