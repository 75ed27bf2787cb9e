#include "tests/sim/cluster/removal_workload.h"

#include <algorithm>
#include <set>

#include "base/checksum.h"
#include "ring/placement/hash_ring.h"
#include "tests/sim/cluster/checkers/replica_checker.h"
#include "tests/sim/cluster/cluster_history.h"
#include "tests/sim/cluster/retries.h"

namespace carillon {
namespace {

constexpr std::uint64_t kWriter = std::uint64_t{1} << 32;

}  // namespace

void RemovalWorkload::Start() {
  if (shared_->settings.removals_per_second != 0) ScheduleNext();
}

void RemovalWorkload::ScheduleNext() {
  const std::uint64_t gap = kSecond / shared_->settings.removals_per_second;
  shared_->events.After(gap / 2 + shared_->random.Below(gap), [this] {
    if (stopped_) return;
    const Epoch now(MachineClock::kWallBegin.count() + shared_->events.now() / kSecond);
    const std::string key = NewChunk(now, "");
    Put(key, [this, key](const Status& put) {
      if (!put.ok()) return;
      Commit(key, "", [this, key](const Status& status) {
        if (!status.ok() || shared_->random.OneIn(2)) return;
        const std::uint64_t seconds = shared_->settings.ttl_changes     ? 2 * kSimFirstTtlSeconds
                                      : shared_->settings.keeps_surplus ? 20
                                                                        : 3;
        shared_->events.After(shared_->random.Below(seconds * kSecond),
                              [this, key] { Remove(key); });
      });
    });
    ScheduleNext();
  });
}

ClusterNode* RemovalWorkload::AnyNode() {
  for (int tries = 0; tries < 20; ++tries) {
    ClusterNode* node = (*nodes_)[shared_->random.Below(nodes_->size())].get();
    if (node->has_cluster() && !shared_->network.IsCutOff(node->number())) return node;
  }
  return nodes_->front().get();
}

std::string RemovalWorkload::NewChunk(Epoch epoch, const std::string& replaces) {
  Chunk chunk;
  chunk.value = fmt::format("{} in place of '{}'", ++last_, replaces);
  chunk.replaces = replaces;
  chunk.info = {.key = {.epoch = epoch,
                        .dc = "1",
                        .cell = "c",
                        .type = kSimBucketOfRemovals,
                        .subtype = "",
                        .number = kWriter | last_},
                .events = 1,
                .raw_bytes = chunk.value.size(),
                .value_bytes = static_cast<std::uint32_t>(chunk.value.size()),
                .value_crc = Crc32c(chunk.value)};
  const std::string key = ToString(chunk.info.key);
  chunks_.emplace(key, std::move(chunk));
  return key;
}

void RemovalWorkload::TryUntilDone(std::function<Input(RequestId)> input, std::uint64_t tries,
                                   Then then) {
  ClusterNode* node = AnyNode();
  const RequestId request = node->NewRequest();
  if (tries == 0) ++under_way_;
  node->Ask(request, input(request), [this, input, tries, then](const Answer& answer) {
    if (IsWorthAnotherTry(answer.status) && tries < kMaxTries) {
      return shared_->events.After(
          shared_->random.Below(2 * kRetryPause),
          [this, input, tries, then] { TryUntilDone(input, tries + 1, then); });
    }
    if (IsWorthAnotherTry(answer.status)) given_up_.push_back(input);
    then(answer.status);
    --under_way_;
  });
}

void RemovalWorkload::RepeatGivenUp() {
  for (auto& input : std::exchange(given_up_, {})) {
    TryUntilDone(std::move(input), 0, [](const Status&) {});
  }
}

void RemovalWorkload::Put(const std::string& key, Then then) {
  const auto input = [this, key](RequestId request) -> Input {
    const Chunk& chunk = chunks_.at(key);
    PutChunkInput put;
    put.request = request;
    put.bucket = kSimBucketOfRemovals;
    put.key = key;
    put.value = Rope(chunk.value);
    put.value_crc = put.computed_crc = chunk.info.value_crc;
    return put;
  };
  TryUntilDone(input, 0, std::move(then));
}

void RemovalWorkload::Commit(const std::string& added, const std::string& removed, Then then) {
  const auto input = [this, added, removed](RequestId request) -> Input {
    const ChunkKey& key = chunks_.at(added.empty() ? removed : added).info.key;
    CommitInput commit;
    commit.request = request;
    commit.commit = {.bucket = kSimBucketOfRemovals, .epoch = key.epoch, .dc = key.dc};
    if (!added.empty()) commit.commit.chunks.push_back(chunks_.at(added).info);
    if (!removed.empty()) {
      commit.commit.chunks.push_back(RemovalLine(chunks_.at(removed).info.key));
    }
    return commit;
  };
  if (!removed.empty()) chunks_.at(removed).removal_tried = true;
  TryUntilDone(input, 0, [this, added, removed, then](const Status& status) {
    shared_->Tell("COMMIT of '{}' without '{}': {}", added, removed, ToString(status));
    if (!status.ok() && !IsWorthAnotherTry(status)) {
      shared_->Complain(
          fmt::format("I24: a commit of '{}' without '{}': {}", added, removed, ToString(status)));
    }
    if (status.ok() && !added.empty()) {
      chunks_.at(added).committed = true;
      ++committed_;
    }
    if (status.ok() && !removed.empty()) {
      chunks_.at(removed).removed = true;
      ++removed_;
      CheckRemoved(removed);
    }
    then(status);
  });
}

void RemovalWorkload::Remove(const std::string& key) {
  if (stopped_) return;
  const auto nothing = [](const Status&) {};
  if (shared_->random.OneIn(2)) return Commit("", key, nothing);
  const std::string other = NewChunk(chunks_.at(key).info.key.epoch, key);
  Put(other, [this, other, key, nothing](const Status& status) {
    if (status.ok()) Commit(other, key, nothing);
  });
}

// Every node says so at once: of lists a quorum is asked. By key a home that was away may not know.
void RemovalWorkload::CheckRemoved(const std::string& key) {
  const ClusterSettings& settings = shared_->settings;
  const bool homes_change = settings.admin_every_ms != 0 || settings.wipes;
  if (homes_change && !settings.nobody_away) return;
  const Epoch epoch = chunks_.at(key).info.key.epoch;
  for (const auto& node : *nodes_) {
    if (!node->is_serving() || shared_->network.IsCutOff(node->number())) continue;
    RequestId request = node->NewRequest();
    ++under_way_;
    node->Ask(request,
              ListSecondsInput{.request = request,
                               .bucket = kSimBucketOfRemovals,
                               .range = {.first = epoch, .limit = Epoch(epoch.value() + 1)},
                               .filter = {}},
              [this, key, number = node->number()](const Answer& answer) {
                --under_way_;
                if (!answer.status.ok()) return;
                const auto& list = std::get<SecondsAnswer>(answer.value);
                if (list.partial) return;
                for (const Second& second : list.seconds) {
                  for (const ChunkInfo& chunk : second.chunks) {
                    if (ToString(chunk.key) != key) continue;
                    shared_->Complain(fmt::format("I23: node {} lists {}", number, key));
                  }
                }
              });
    if (!settings.nobody_away) continue;
    request = node->NewRequest();
    ++under_way_;
    node->Open(request,
               GetChunksInput{.request = request, .bucket = kSimBucketOfRemovals, .keys = {key}},
               {.on_item =
                    [this, key, number = node->number()](const StreamItem& item) {
                      if (!item.status.ok()) return;
                      shared_->Complain(fmt::format("I23: node {} gives {}", number, key));
                    },
                .on_end = [this](const Status&) { --under_way_; }});
  }
}

void RemovalWorkload::CheckAll(const ClusterState& state) const {
  const std::string bucket = kSimBucketOfRemovals;
  const auto stores_of = [&](const std::string& key) {
    const PartitionId partition = PartitionOf(HashKey(bucket, key), state.partition_bits);
    std::vector<Store*> stores;
    for (const MemberIndex home : PromisedReplicas(state, partition.value(), bucket)) {
      const auto node = std::find_if(nodes_->begin(), nodes_->end(), [&](const auto& one) {
        return one->id() == state.members[home].node;
      });
      stores.push_back((*node)->machine()->store.get());
    }
    return stores;
  };
  std::map<std::string, bool> gone;  // by key: its manifest says so
  for (const auto& [key, chunk] : chunks_) {
    const ChunkKey& name = chunk.info.key;
    const EpochRange range{.first = name.epoch, .limit = Epoch(name.epoch.value() + 1)};
    for (Store* store : stores_of(ManifestKey(name.epoch, name.dc))) {
      const auto page = store->ScanManifests({.bucket = bucket, .range = range});
      std::set<ChunkKey> lines;
      for (const Second& second : page->seconds) {
        for (const ChunkInfo& line : second.chunks) lines.insert(line.key);
      }
      const bool is_gone = lines.contains(RemovalOf(name));
      gone[key] = gone[key] || is_gone;
      if ((chunk.removed && !is_gone) || (!chunk.removal_tried && is_gone) ||
          (chunk.committed && !lines.contains(name))) {
        shared_->Complain(fmt::format("I24: a home of the manifest of {}: removed {}, listed {}",
                                      key, is_gone, lines.contains(name)));
      }
    }
    for (Store* store : stores_of(key)) {
      const auto read =
          store->ReadChunk({.partition = PartitionId(0), .bucket = bucket, .key = name});
      const bool is_right = gone[key]         ? read.ok() && read->value.size() == 0
                            : chunk.committed ? read.ok() && read->value.view() == chunk.value
                                              : true;
      if (is_right) continue;
      shared_->Complain(fmt::format("I23: {}, removed {}, is at a home: {}", key, gone[key],
                                    read.ok() ? read->value.view() : ToString(read.status())));
    }
  }
  for (const auto& [key, chunk] : chunks_) {
    if (!chunk.committed || chunk.replaces.empty() || gone[chunk.replaces]) continue;
    shared_->Complain(fmt::format("I24: {} and {} are both there", key, chunk.replaces));
  }
}

}  // namespace carillon
