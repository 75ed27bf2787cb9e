#include "server/node/protocol/outbox.h"

#include <algorithm>
#include <iterator>

#include "base/invariant.h"
#include "server/node/protocol/candidates.h"

namespace carillon {
namespace {

StoreChunk LocalOf(OperationId operation, const ReplicaPut& put) {
  return {put, operation};
}

StoreCommit LocalOf(OperationId operation, const ReplicaCommit& commit) {
  return {commit, operation};
}

AskedFor WhatFor(const PeerMessage& message) {
  if (std::holds_alternative<ReplicaPut>(message) ||
      std::holds_alternative<ReplicaCommit>(message)) {
    return AskedFor::kWrite;
  }
  if (std::holds_alternative<ReplicaStat>(message)) return AskedFor::kStat;
  if (std::holds_alternative<ReplicaRead>(message)) return AskedFor::kRead;
  if (std::holds_alternative<ReplicaScan>(message)) return AskedFor::kScan;
  if (std::holds_alternative<ReplicaClaims>(message)) return AskedFor::kClaims;
  return AskedFor::kOther;
}

// How long until a request counts as failed: its receiver is gone, stopped, or cut off.
Duration TimeoutOf(const PeerMessage& message) {
  const bool bulk =
      std::holds_alternative<ReplicaScan>(message) ||
      std::holds_alternative<SyncDigests>(message) ||
      std::holds_alternative<ReplicaHours>(message) ||
      std::holds_alternative<SyncEntries>(message) || std::holds_alternative<SyncClaims>(message) ||
      std::holds_alternative<MeasureStore>(message) || std::holds_alternative<SyncFetch>(message);
  return bulk ? std::chrono::seconds(15) : std::chrono::seconds(5);
}

// Empty: not known.
std::string AddressOf(const Scene& scene, const NodeId& node) {
  const auto found = scene.new_addresses->find(node);
  if (found != scene.new_addresses->end()) return found->second;
  const Member* member = scene.state->FindMember(node);
  return member == nullptr ? std::string() : member->address;
}

bool Has(const std::vector<MemberIndex>& members, MemberIndex member) {
  return std::find(members.begin(), members.end(), member) != members.end();
}

// The partition of a line of a manifest that this node takes and is no home of, by its bucket's
// rule; nullopt: it is no such line.
std::optional<PartitionId> ForeignLineOf(const Scene& scene, const ReplicaWrite& write) {
  const auto* commit = std::get_if<ReplicaCommit>(&write);
  if (commit == nullptr || scene.state->FindBucket(commit->commit.bucket) == nullptr) return {};
  const PartitionId partition = commit->place.partition;
  const WriteSets sets = WriteSetsOf(scene.state->placement[partition.value()],
                                     scene.RulesOf(commit->commit.bucket).MostHomes());
  return Has(sets.members, scene.self) ? std::nullopt : std::optional(partition);
}

// Partitions of which this node is a home, and serves no reads of `bucket`: by the bucket's rule,
// or while they move. It may have taken lines as a fallback, and keeps them.
std::vector<PartitionId> LentOf(const Scene& scene, const std::string& bucket) {
  std::vector<PartitionId> lent;
  if (scene.state->FindBucket(bucket) == nullptr) return lent;
  const std::uint32_t most = scene.RulesOf(bucket).MostHomes();
  for (std::size_t p = 0; p < scene.state->placement.size(); ++p) {
    const PartitionHomes& homes = scene.state->placement[p];
    if (homes.homes.size() <= most && homes.phase == Phase::kStable) continue;
    const bool is_home = Has(WriteSetsOf(homes, kMaxReplicas).members, scene.self);
    if (is_home && !Has(ReadHomesOf(homes, most), scene.self)) {
      lent.emplace_back(static_cast<std::uint16_t>(p));
    }
  }
  return lent;
}

}  // namespace

void Operations::Remember(const Owner& owner, Instant now) {
  constexpr auto kLongestRequest = std::chrono::minutes(10);
  while (!long_.empty() &&
         (long_.size() == kRemembered || long_.front().ended < now - kLongestRequest)) {
    long_.pop_front();
  }
  long_.push_back(
      {.request = owner.request, .peer = owner.peer, .began = owner.began, .ended = now});
}

std::map<OperationId, Operations::Owner> Operations::Abandon(Instant began_by,
                                                             Instant needed_began_by) {
  std::map<OperationId, Owner> marked;
  for (auto& [operation, owner] : owners_) {
    if (owner.make_failure == nullptr || owner.is_abandoned) continue;
    if (owner.began > (owner.is_needed ? needed_began_by : began_by)) continue;
    owner.is_abandoned = true;
    marked.emplace(OperationId(operation), owner);
  }
  abandoned_ += marked.size();
  return marked;
}

std::vector<LongWait> Operations::LongWaitsOf(RequestId first, RequestId last, Instant now) const {
  std::vector<LongWait> waits;
  for (const LongWait& one : long_) {
    if (one.request >= first && one.request <= last) waits.push_back(one);
  }
  for (const auto& [operation, owner] : owners_) {
    if (owner.request < first || owner.request > last || now - owner.began < kLong) continue;
    waits.push_back({.request = owner.request, .peer = owner.peer, .began = owner.began});
  }
  return waits;
}

OperationId Outbox::Write(MemberIndex member, const ReplicaWrite& write) {
  // An index of an older cluster state may name no member.
  INVARIANT(member == scene_->self || member < scene_->state->members.size());
  if (member == scene_->self) {
    const OperationId operation = Begin();
    if (const auto foreign = ForeignLineOf(*scene_, write)) {
      scene_->foreign->Take(*foreign);
      operations_->MarkForeign(operation, *foreign);
    }
    const auto* lines = std::get_if<ReplicaCommit>(&write);
    if (lines != nullptr && !lines->commit.chunks.empty()) {
      scene_->changes->Begin(operation, *lines);
    }
    std::visit([&](const auto& one) { Do(LocalOf(operation, one)); }, write);
    return operation;
  }
  return Ask(scene_->NodeOf(member),
             std::visit([](const auto& one) { return PeerMessage(one); }, write));
}

OperationId Outbox::Claim(MemberIndex member, ReplicaClaims claims) {
  if (member != scene_->self) return Ask(scene_->NodeOf(member), std::move(claims));
  const OperationId operation = Begin();
  Do(StoreClaims{.operation = operation, .claims = std::move(claims)});
  return operation;
}

OperationId Outbox::Stat(MemberIndex member, std::string bucket, std::vector<ChunkPlace> chunks) {
  if (member != scene_->self) {
    return Ask(scene_->NodeOf(member),
               ReplicaStat{.bucket = std::move(bucket), .chunks = std::move(chunks)});
  }
  const OperationId operation = Begin();
  Do(StatChunks{.operation = operation, .bucket = std::move(bucket), .chunks = std::move(chunks)});
  return operation;
}

OperationId Outbox::Read(MemberIndex member, std::string bucket, ChunkPlace chunk) {
  if (member != scene_->self) {
    return Ask(scene_->NodeOf(member),
               ReplicaRead{.bucket = std::move(bucket), .chunks = {std::move(chunk)}});
  }
  const OperationId operation = Begin();
  Do(ReadChunk{.operation = operation, .bucket = std::move(bucket), .chunk = std::move(chunk)});
  return operation;
}

OperationId Outbox::Scan(MemberIndex member, ReplicaScan scan) {
  if (member != scene_->self) {
    const NodeId node = scene_->NodeOf(member);
    scan.writers_since = scene_->watermarks->PositionOf(scan.bucket, node);
    return Ask(node, std::move(scan));
  }
  const OperationId operation = Begin();
  const std::vector<PartitionId> lent = LentOf(*scene_, scan.bucket);
  std::vector<PartitionId> partitions;
  std::set_union(scan.partitions.begin(), scan.partitions.end(), lent.begin(), lent.end(),
                 std::back_inserter(partitions));
  scene_->foreign->BeginScan(operation);
  Do(ScanSeconds{.operation = operation,
                 .bucket = std::move(scan.bucket),
                 .partitions = scene_->foreign->With(partitions),
                 .range = scan.range,
                 .dc = std::move(scan.dc),
                 .max_chunks = scan.max_chunks});
  return operation;
}

OperationId Outbox::Ask(const NodeId& node, PeerMessage message) {
  const OperationId operation =
      operations_->Begin(request_, node, WhatFor(message), scene_->time.now);
  const Duration timeout = TimeoutOf(message);
  Do(AskPeer{.operation = operation,
             .to = node,
             .address = AddressOf(*scene_, node),
             .sender = scene_->AsSender(),
             .message = std::move(message),
             .timeout = timeout});
  return operation;
}

}  // namespace carillon
