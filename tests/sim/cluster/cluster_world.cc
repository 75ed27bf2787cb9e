#include "tests/sim/cluster/cluster_world.h"

#include <algorithm>
#include <map>
#include <set>

#include "base/model/expiry.h"
#include "ring/changes/plan_risks.h"
#include "ring/changes/rack_spread.h"
#include "ring/placement/hash_ring.h"
#include "ring/placement/placement.h"
#include "ring/state/bucket_ttl.h"
#include "tests/sim/cluster/checkers/replica_checker.h"

namespace carillon {
namespace {

constexpr std::size_t kHomes = 3;     // of a partition
constexpr std::size_t kMaxNodes = 7;  // those that came and went included
// Long enough for the slot of the storm's claims to be over (MachineClock::kWallBegin lies 100 s
// before the end of one).
constexpr std::uint64_t kClaimRest = 120 * kSecond;
constexpr std::uint64_t kLossRest = 70 * kSecond;  // a period of slow_anti_entropy, and the pulls
// Removals that were stopped half-way are finished by then (RemovalUpkeep).
constexpr std::uint64_t kOpenRemovals = 60 * kSecond;
constexpr int kLastingRestSeconds = 12;  // longer than a round of anti-entropy

// Each partition where a plan for members that have nothing yet would put it.
ClusterState PlacedFairly(ClusterState state) {
  const HomeLists lists =
      PlacePartitions(PlacementMembers(state.members), kHomes, HomeLists(state.placement.size()));
  for (std::size_t p = 0; p < lists.size(); ++p) state.placement[p].homes = lists[p];
  return state;
}

}  // namespace

ClusterWorld::ClusterWorld(std::uint64_t seed, const ClusterSettings& settings,
                           const ClusterMutations& mutations, bool verbose,
                           EventQueue* common_events)
    : shared_(seed, settings, mutations, verbose, common_events), peers_(&shared_) {
  workload_ = std::make_unique<ClusterWorkload>(&shared_, &nodes_);
  claims_ = std::make_unique<ClaimWorkload>(&shared_, &nodes_);
  rivals_ = std::make_unique<RivalWorkload>(&shared_, &nodes_);
  removals_ = std::make_unique<RemovalWorkload>(&shared_, &nodes_);
  expiry_ = std::make_unique<ExpiryWorkload>(&shared_, &nodes_);
  feed_ = std::make_unique<FeedWorld>(&shared_, &nodes_);
  admin_ = std::make_unique<ClusterAdmin>(&shared_, &nodes_, [this]() -> ClusterNode* {
    const ClusterSettings& world = shared_.settings;
    const std::size_t most = world.racks == 0 ? kMaxNodes : world.nodes_most + 2;
    return nodes_.size() < most ? AddNode() : nullptr;
  });
  faults_ = std::make_unique<ClusterFaults>(&shared_, &nodes_, [this](ClusterNode* lost) {
    admin_->GiveUp(lost->id());
    admin_->Join(AddNode());
  });
  script_ = std::make_unique<FenceScript>(&shared_, &nodes_, workload_.get());
  sealers_ = std::make_unique<SealingWriters>(&shared_, &nodes_, workload_.get());
  if (settings.writes_at_offers) {
    shared_.on_offer = [this](PartitionId partition) { workload_->HandleOffer(partition); };
  }
  shared_.on_drop = [this](const ClusterNode& by, PartitionId partition,
                           const std::vector<SyncEntry>& dropped) {
    CheckDropped(by, partition, dropped);
  };
  FoundCluster();
}

ClusterNode* ClusterWorld::AddNode() {
  nodes_.push_back(std::make_unique<ClusterNode>(nodes_.size(), &shared_, &peers_));
  peers_.Add(nodes_.back().get());
  return nodes_.back().get();
}

// Its members are there from the beginning, each partition placed as a plan would.
void ClusterWorld::FoundCluster() {
  const ClusterSettings& settings = shared_.settings;
  const std::uint64_t count =
      settings.nodes_least + shared_.random.Below(settings.nodes_most - settings.nodes_least + 1);
  for (std::uint64_t i = 0; i < count; ++i) AddNode();
  Uuid cluster;
  cluster.bytes[0] = 7;
  ClusterState state = FirstState(cluster, nodes_.front()->AsMember(), settings.partition_bits);
  state.members.clear();
  if (settings.all_sizes) {
    state.buckets[kSimBucketOfOne] = {.n_val = 1};
    state.buckets[kSimBucketOfTwo] = {.n_val = 2, .w = 1};
  }
  if (settings.rivals_per_second != 0) state.buckets[kSimBucketOfRivals] = {};
  if (settings.removals_per_second != 0) state.buckets[kSimBucketOfRemovals] = {};
  if (settings.ttl_changes) state.buckets[kSimBucketOfRemovals].ttl_seconds = kSimFirstTtlSeconds;
  if (settings.expiry) state.buckets[kSimBucketOfExpiry] = {.ttl_seconds = 4};
  if (settings.followers || settings.copies) FeedWorld::AddBuckets(settings, &state);
  if (settings.feed_ttl != 0) state.buckets[kSimBucketOfFeed].ttl_seconds = settings.feed_ttl;
  if (settings.migrates) state.level = static_cast<RingLevel>(kLevel1 + shared_.random.Below(9));
  if (settings.all_sizes && settings.removals_per_second != 0) {
    state.buckets[kSimBucketOfRemovals].n_val = 2;
  }
  for (const auto& node : nodes_) state.members.push_back(node->AsMember());
  std::sort(state.members.begin(), state.members.end(),
            [](const Member& a, const Member& b) { return a.node < b.node; });
  if (settings.racks != 0) state.buckets[kSimBucket].rack_quorum = !settings.bucket_changes;
  const bool is_fair = settings.many || (settings.racks != 0 && !settings.shares_racks_first);
  if (is_fair) return Begin(PlacedFairly(std::move(state)));
  for (std::size_t p = 0; p < state.placement.size(); ++p) {
    auto& homes = state.placement[p].homes;
    homes.clear();
    for (std::size_t i = 0; i < std::min<std::size_t>(count, kHomes); ++i) {
      homes.push_back(static_cast<std::uint16_t>((p + i) % count));
    }
  }
  Begin(std::move(state));
}

void ClusterWorld::Begin(ClusterState state) {
  if (!AwaitsMigration(state)) FollowRacks(ClusterState(state), &state, shared_.mutations.racks);
  const SharedState first = Share(std::move(state));
  for (const auto& node : nodes_) node->Adopt(first);
  for (const auto& node : nodes_) node->Start();
}

void ClusterWorld::RunFor(std::uint64_t time) {
  const std::uint64_t until = shared_.events.now() + time;
  while (!IsOver() && shared_.events.RunNext(until)) {
  }
}

void ClusterWorld::StartFaults() {
  admin_->Start();
  faults_->Start();
}

void ClusterWorld::StopFaults() {
  admin_->Stop();
  faults_->Stop();
}

// Raises the ttl before the first chunk expires, shortens it by mistake, and raises it again. The
// faults begin afterwards: with a grace of one second, a node that is cut off would not learn of a
// raise in time. They strike while the stores write the extended records again.
void ClusterWorld::ChangeTtls() {
  constexpr std::uint64_t kDay = 86'400;
  shared_.storm = false;  // or a write may crash its node
  for (const std::uint64_t ttl : {kDay, kSimFirstTtlSeconds, 2 * kDay}) {
    RunFor(2 * kSecond);
    ClusterNode* const node = nodes_.front().get();
    const RequestId request = node->NewRequest();
    node->Ask(request,
              SetBucketInput{
                  .request = request, .name = kSimBucketOfRemovals, .change = {.ttl_seconds = ttl}},
              [this](const Answer& answer) {
                if (!answer.status.ok()) shared_.Complain("ttl: " + ToString(answer.status));
              });
  }
  RunFor(2 * kSecond);
  shared_.storm = true;
}

SimResult ClusterWorld::Run() {
  if (!shared_.settings.migrates) RunFor(kSecond);
  workload_->Start();
  claims_->Start();
  rivals_->Start();
  removals_->Start();
  expiry_->Start();
  if (shared_.settings.followers) feed_->Start();
  if (shared_.settings.ttl_changes) ChangeTtls();
  StartFaults();
  script_->Start();
  rack_script_.Start();
  sealers_->Start();
  if (!shared_.settings.many) WatchCopies();
  if (shared_.settings.keeps_surplus) {
    shared_.events.After(shared_.settings.storm_seconds * kSecond / 2,
                         [this] { shared_.loses_offers = true; });
  }
  RunFor(shared_.settings.storm_seconds * kSecond);
  workload_->Stop();
  claims_->Stop();
  rivals_->Stop();
  removals_->Stop();
  expiry_->Stop();
  feed_->Stop();
  StopFaults();
  script_->Stop();
  rack_script_.Stop();
  sealers_->Stop();
  shared_.Tell("the storm is over");
  if (shared_.settings.followers) CheckFollowers();
  if (shared_.settings.keeps_surplus) CheckSurplusCopies();
  if (!IsOver()) ComeToRest();
  // Digests do not tell of what was lost: a pull of it that failed has its next turn with the next
  // anti-entropy.
  if (!IsOver() && shared_.has_lost_segments) RunFor(kLossRest);
  if (!IsOver() && shared_.settings.removals_per_second != 0) {
    RunFor(kOpenRemovals);
    ComeToRest();
  }
  if (!IsOver()) sealers_->Check();
  if (!IsOver()) CheckReplicas();
  // Followers give up what another node has written: their requests may be met for the first time.
  if (!IsOver() && !shared_.settings.followers) ReplayRequests();
  if (!IsOver() && shared_.settings.claims_per_second != 0) CheckClaims();
  return Result();
}

void ClusterWorld::WatchCopies() {
  const ClusterSettings& settings = shared_.settings;
  const std::uint64_t pause = settings.shuffles || settings.fence_script ? 10 * kMillisecond
                              : settings.late_ms != 0                    ? kSecond / 5
                                                                         : kSecond;
  shared_.events.After(pause, [this] {
    if (IsOver()) return;
    shared_.settings.nobody_away ? CheckServing() : CountCopies();
    if (shared_.settings.racks != 0) CountRacks();
    WatchCopies();
  });
}

// I1 at every moment: what is acknowledged is on the disks of w members, wherever they are on the
// ring. Those that are down may have it; one that lost its disk takes one copy with it.
void ClusterWorld::CountCopies() {
  const ClusterState& state = *shared_.ring.newest();
  std::size_t wanted = shared_.settings.rule_changes || shared_.has_lost_segments ? 1 : 2;
  std::size_t unknown = 0;
  std::vector<const ClusterNode*> members;
  for (const auto& node : nodes_) {
    if (node->is_lost()) wanted = 1;
    if (state.FindMember(node->id()) == nullptr || node->is_lost()) continue;
    // One that does not know the time yet shows nobody what may have expired.
    const bool tells = node->is_up() && node->node().clocks().is_known();
    tells ? members.push_back(node.get()) : void(++unknown);
  }
  if (unknown >= wanted) return;
  std::vector<ChunkRef> refs;
  for (const auto& [key, chunk] : workload_->history().chunks) {
    if (!chunk.acknowledged) continue;
    const std::string& bucket = SimBucketOf(chunk.info.key);
    const auto partition = PartitionOf(HashKey(bucket, key), state.partition_bits);
    refs.push_back({.partition = partition, .bucket = bucket, .key = chunk.info.key});
  }
  std::vector<std::size_t> copies(refs.size(), unknown);
  for (const ClusterNode* node : members) {
    const auto stats = node->machine().store->StatChunks(refs);
    for (std::size_t i = 0; stats.ok() && i < refs.size(); ++i)
      copies[i] += (*stats)[i].has_value();
  }
  for (std::size_t i = 0; i < refs.size(); ++i) {
    if (copies[i] >= wanted) continue;
    return shared_.Complain(fmt::format("I1: {} of partition {} is on {} disks of members",
                                        ToString(refs[i].key), refs[i].partition, copies[i]));
  }
}

// While lists count racks, each acknowledged commit is on two of them. A node that cannot tell may
// have any commit.
void ClusterWorld::CountRacks() {
  const ClusterState& state = *shared_.ring.newest();
  const BucketRules rules = RulesOf(state, kSimBucket);
  if (!state.racks.holds() || !rules.now.rack_quorum || rules.before) return;
  ++rack_checks_;
  std::set<std::string_view> unknown;
  std::map<std::string, std::set<std::string_view>> racks_of_key;
  for (const auto& node : nodes_) {
    const Member* member = state.FindMember(node->id());
    if (member == nullptr) continue;
    if (!node->is_up() || !node->node().clocks().is_known()) {
      unknown.insert(member->rack);
      continue;
    }
    const auto held = node->machine()->store->HeldPartitions();
    for (const PartitionId partition : held.value()) {
      for (const SyncEntry& entry : node->machine()->AllOf(partition)) {
        if (entry.kind != SyncEntry::Kind::kManifest) continue;
        racks_of_key[ToString(entry.info.key)].insert(member->rack);
      }
    }
  }
  for (const auto& [key, chunk] : workload_->history().chunks) {
    std::set<std::string_view>& racks = racks_of_key[key];
    racks.insert(unknown.begin(), unknown.end());
    if (!chunk.committed || racks.size() >= 2) continue;
    return shared_.Complain(fmt::format("I4: the commit of {} is on {} racks", key, racks.size()));
  }
}

namespace {

// How many nodes keep the key of `chunk` for an expired chunk, which no stat shows. Before `whole`,
// any node may have kept it when it pulled, and have dropped it since. 0 if a manifest lists the
// bytes of `chunk`: only bytes without a commit may lose to others.
std::size_t ExpiredRivals(const std::vector<std::unique_ptr<ClusterNode>>& nodes,
                          const ChunkRef& ref, const ChunkInfo& chunk, Epoch whole) {
  const ManifestScan scan{.bucket = ref.bucket,
                          .range = EpochsFrom(ref.key.epoch.value(), ref.key.epoch.value() + 1)};
  std::size_t rivals = 0;
  for (const auto& node : nodes) {
    if (!node->has_cluster() || !node->is_up()) continue;
    const Store& store = *node->machine()->store;
    const StatusOr<ManifestPage> page = store.ScanManifests(scan);
    if (!page.ok()) return 0;
    for (const Second& second : page->seconds) {
      for (const ChunkInfo& line : second.chunks) {
        if (line.key == ref.key && line.value_crc == chunk.value_crc) return 0;
      }
    }
    rivals += ref.key.epoch < whole || SaysExpired(store.ReadChunk(ref).status()) ? 1 : 0;
  }
  return rivals;
}

}  // namespace

// I1 of what a node gives away: two others have it, or other bytes under its key, whether or not it
// is acknowledged yet. The others may remove an expired record at any time, and forget replaced
// progress together with its removal.
void ClusterWorld::CheckDropped(const ClusterNode& by, PartitionId partition,
                                const std::vector<SyncEntry>& dropped) {
  std::vector<ChunkRef> refs;
  std::vector<ChunkInfo> chunks;
  const std::uint64_t now = WallSeconds(by.machine().clock.WallNow());
  for (const SyncEntry& entry : dropped) {
    if (entry.kind != SyncEntry::Kind::kChunk || IsExpired(entry.expire_at, now)) continue;
    if (shared_.replaced_progress.contains(entry.info.key)) continue;
    refs.push_back({.partition = partition, .bucket = entry.bucket, .key = entry.info.key});
    chunks.push_back(entry.info);
  }
  std::vector<std::size_t> copies(refs.size());
  for (const auto& node : nodes_) {
    if (node.get() == &by || !node->has_cluster()) continue;
    if (!node->is_up()) {  // it may have them
      for (std::size_t& of_one : copies) ++of_one;
      continue;
    }
    const auto stats = node->machine()->store->StatChunks(refs);
    for (std::size_t i = 0; stats.ok() && i < refs.size(); ++i) {
      copies[i] += (*stats)[i].has_value();
    }
  }
  for (std::size_t i = 0; i < refs.size(); ++i) {
    const bool one_is_enough = shared_.settings.rule_changes || shared_.has_lost_segments;
    const BucketProperties* const bucket = shared_.ring.newest()->FindBucket(refs[i].bucket);
    const bool has_one_ack = bucket != nullptr && bucket->AcksWanted() == 1;
    const std::size_t wanted = one_is_enough || has_one_ack ? 1 : 2;
    if (copies[i] >= wanted) continue;
    const Epoch whole = EdgesOf(*shared_.ring.newest(), refs[i].bucket, now).whole;
    if (copies[i] + ExpiredRivals(nodes_, refs[i], chunks[i], whole) >= wanted) continue;
    return shared_.Complain(
        fmt::format("I1: node {} drops {} of partition {}, which {} others have", by.number(),
                    ToString(refs[i].key), partition, copies[i]));
  }
}

namespace {

ReplicaRule KeptBy(const ClusterState& state, const std::string& bucket) {
  const BucketRules rules = RulesOf(state, bucket);
  return rules.before.value_or(rules.now);
}

}  // namespace

// That a quorum of homes has what is acknowledged, and so every n - w + 1 of them find it: true at
// every moment while nobody is away.
void ClusterWorld::CheckServing() {
  const ClusterState& state = *shared_.ring.newest();
  std::vector<std::vector<ChunkRef>> refs(state.partitions());
  for (const auto& [key, chunk] : workload_->history().chunks) {
    if (!chunk.acknowledged) continue;
    const std::string& bucket = SimBucketOf(chunk.info.key);
    const auto partition = PartitionOf(HashKey(bucket, key), state.partition_bits);
    refs[partition.value()].push_back(
        {.partition = partition, .bucket = bucket, .key = chunk.info.key});
  }
  for (std::size_t p = 0; p < refs.size(); ++p) {
    const PartitionHomes& partition = state.placement[p];
    const auto& serving = partition.phase == Phase::kReadNew ? partition.next : partition.homes;
    std::vector<std::uint32_t> copies(refs[p].size());
    for (std::size_t place = 0; place < serving.size(); ++place) {
      const auto node = std::find_if(nodes_.begin(), nodes_.end(), [&](const auto& one) {
        return one->id() == state.members[serving[place]].node;
      });
      const auto stats = (*node)->machine()->store->StatChunks(refs[p]);
      for (std::size_t i = 0; stats.ok() && i < copies.size(); ++i) {
        const bool counts = place < KeptBy(state, refs[p][i].bucket).n_val;
        if (counts && (*stats)[i]) ++copies[i];
      }
    }
    for (std::size_t i = 0; i < copies.size(); ++i) {
      const ReplicaRule rule = KeptBy(state, refs[p][i].bucket);
      const auto homes = std::min<std::size_t>(serving.size(), rule.n_val);
      if (copies[i] >= std::min<std::size_t>(rule.w, homes)) continue;
      return shared_.Complain(fmt::format(
          "I1: {} of {} is with {} of its {} homes of partition {} ({})", ToString(refs[p][i].key),
          refs[p][i].bucket, copies[i], homes, p, ToString(partition.phase)));
    }
  }
}

void ClusterWorld::ComeToRest() {
  std::string unrest = "?";
  for (std::uint64_t second = 0; second < kCalmSeconds; ++second) {
    RunFor(kSecond);
    if (IsOver()) return;
    ++rest_seconds_;
    admin_->Settle();
    unrest = ReplicaChecker(shared_.ring.newest().state.get(), &nodes_).Unrest();
    if (unrest.empty()) unrest = expiry_->Unrest();
    const ClusterState& newest = *shared_.ring.newest();
    const bool has_lost = std::any_of(nodes_.begin(), nodes_.end(), [&](const auto& node) {
      return node->is_lost() && newest.FindMember(node->id()) != nullptr;
    });
    if (unrest.empty() && workload_->is_idle() && rivals_->is_idle() && removals_->is_idle() &&
        !has_lost) {
      return;
    }
  }
  shared_.Complain(fmt::format("I11: all faults are over, and there is no rest: {}", unrest));
  for (const auto& node : nodes_) {
    if (!node->is_up()) continue;
    shared_.Tell("node {}: {} pulls under way, the handoff holds {}", node->number(),
                 node->node().transfers().size(), node->node().handoff().holds().size());
    for (const Member& member : node->node().state().members) {
      if (node->node().ring().reachability().IsUp(member.node)) continue;
      shared_.Tell("  and {} is not up", member.name);
    }
  }
}

// I23: deletions reach the copies that cannot be dropped yet.
void ClusterWorld::CheckSurplusCopies() {
  shared_.loses_offers = true;  // the end of the storm has reset it
  RunFor(kOpenRemovals);
  std::string missed;
  for (std::uint64_t second = 0; second < kCalmSeconds && !IsOver(); ++second) {
    missed = ReplicaChecker(shared_.ring.newest().state.get(), &nodes_).MissedRemoval();
    if (missed.empty()) break;
    RunFor(kSecond);
  }
  if (!missed.empty()) shared_.Complain("I23: " + missed);
  shared_.loses_offers = false;
}

void ClusterWorld::CheckReplicas() {
  // A cluster that copies and drops a bucket again and again also looks right at some moments.
  for (int second = 0; shared_.settings.all_sizes && second < kLastingRestSeconds; ++second) {
    RunFor(kSecond);
    const std::string unrest = ReplicaChecker(shared_.ring.newest().state.get(), &nodes_).Unrest();
    if (!unrest.empty()) return shared_.Complain("I13: the rest does not last: " + unrest);
  }
  const ReplicaChecker checker(shared_.ring.newest().state.get(), &nodes_);
  for (std::string& wrong : checker.Check(workload_->history())) shared_.Complain(std::move(wrong));
  rivals_->CheckAll(*shared_.ring.newest());
  removals_->CheckAll(*shared_.ring.newest());
}

void ClusterWorld::ReplayRequests() {
  const auto digests = [this] {
    return ReplicaChecker(shared_.ring.newest().state.get(), &nodes_).Digests();
  };
  removals_->RepeatGivenUp();
  if (!removals_->is_idle()) {
    RunFor(kOpenRemovals);
    ComeToRest();
    if (IsOver()) return;
  }
  const auto before = digests();
  for (const ClusterPeers::Recorded& one : peers_.recorded()) {
    // Of a life that is not said: one of an older life is a copy's, and refused.
    PeerSender sender = one.sender;
    sender.boot = {};
    if (one.to->is_up()) one.to->HandlePeer(0, sender, one.message);
  }
  if (shared_.settings.removals_per_second != 0) RunFor(kOpenRemovals);  // as before
  ComeToRest();
  if (IsOver()) return;
  const auto after = digests();
  for (const auto& [place, digest] : after) {
    const auto was = before.find(place);
    if (was != before.end() && was->second == digest) continue;
    return shared_.Complain(
        fmt::format("I20: old requests, made again, change what is stored in bucket {}, hour {}",
                    place.first, place.second));
  }
  if (after.size() < before.size()) shared_.Complain("I20: old requests removed what is stored");
}

// Until slots of claims are over and anti-entropy has looked at them; then everybody asks again.
void ClusterWorld::CheckClaims() {
  RunFor(kClaimRest);
  claims_->AskAllAgain();
  for (int second = 0; second < 60 && !claims_->is_idle(); ++second) RunFor(kSecond);
  if (IsOver()) return;
  claims_->is_idle() ? claims_->CheckAll() : shared_.Complain("I6: claims are not answered");
}

void ClusterWorld::CheckFollowers() {
  for (std::uint64_t second = 0; !IsOver() && !feed_->is_checked(); ++second) {
    if (second == kCalmSeconds) shared_.Complain("I11: writers or deleters do not come to an end");
    RunFor(kSecond);
    admin_->Settle();
  }
  feed_->End();
}

SimResult ClusterWorld::Result() const {
  const ClusterHistory& history = workload_->history();
  SimResult result{.trace_hash = shared_.trace, .violations = shared_.violations};
  result.counts = {{"events", shared_.events.events()},
                   {"requests", peers_.requests()},
                   {"puts", history.puts},
                   {"commits", history.commits},
                   {"reads", history.reads},
                   {"gave up", history.failed},
                   {"mine", claims_->counts().mine},
                   {"taken", claims_->counts().taken},
                   {"undecided", claims_->counts().undecided},
                   {"nobody's", claims_->counts().contested},
                   {"rivals", rivals_->counts().keys},
                   {"contested", rivals_->counts().contested},
                   {"of them committed", rivals_->counts().committed},
                   {"came to be removed", removals_->committed()},
                   {"removed", removals_->removed()},
                   {"left to expire", expiry_->committed()},
                   {"followed", feed_->ledger().events()},
                   {"of them deleted", feed_->ledger().deleted()},
                   {"crashes", faults_->crashes()},
                   {"versions", shared_.ring.newest()->version.value()},
                   {"moves", shared_.ring.moves_done()},
                   {"changes", admin_->changes()},
                   {"to rest", rest_seconds_}};
  if (shared_.settings.racks != 0) result.counts.emplace_back("racks checked", rack_checks_);
  if (shared_.settings.many) AddLoad(&result);
  return result;
}

// What nodes did for one another, and how evenly things lie on them.
void ClusterWorld::AddLoad(SimResult* result) const {
  std::uint64_t copies = 0, most = 0;
  for (const auto& node : nodes_) {
    std::uint64_t here = 0;
    const auto holds = node->machine()->store->HeldPartitions();
    for (const PartitionId held : holds.value()) {
      for (const SyncEntry& entry : node->machine()->AllOf(held)) {
        here += entry.kind == SyncEntry::Kind::kChunk;
      }
    }
    copies += here;
    most = std::max(most, here);
  }
  const ClusterPeers::Traffic& traffic = peers_.traffic();
  result->counts.insert(result->counts.end(), {{"nodes", nodes_.size()},
                                               {"copies", copies},
                                               {"most copies of a node", most},
                                               {"values sent", traffic.values},
                                               {"scans asked", traffic.scans},
                                               {"digests asked", traffic.digests},
                                               {"of the register", traffic.register_messages},
                                               {"gossip packets", traffic.gossip}});
}

}  // namespace carillon
