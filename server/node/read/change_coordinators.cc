#include "server/node/read/change_coordinators.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "server/node/protocol/candidates.h"
#include "server/node/protocol/request_checks.h"
#include "server/node/write/change_log.h"

namespace carillon {
namespace {

using DigestsByMember = std::map<MemberIndex, Hash128Value>;

// The members whose digests make the tokens of a partition.
struct Holders {
  std::set<MemberIndex> readers;   // serve reads: they count also where they hold nothing
  std::set<MemberIndex> incoming;  // are being filled: they never count
};

Holders HoldersOf(const PartitionHomes& homes, const BucketRules& rules) {
  Holders holders;
  for (const auto& quorums : {ReadQuorumsOf(homes, rules), FormerQuorumsOf(homes, rules)}) {
    for (const Quorum& quorum : quorums) {
      holders.readers.insert(quorum.homes.begin(), quorum.homes.end());
    }
  }
  for (const MemberIndex member : WriteSetsOf(homes, rules.MostHomes()).members) {
    if (!holders.readers.contains(member)) holders.incoming.insert(member);
  }
  return holders;
}

void XorInto(const Hash128Value& value, Hash128Value* sum) {
  sum->low ^= value.low;
  sum->high ^= value.high;
}

// What one partition adds to the token of an hour. Requires: `digests` is not empty.
Hash128Value ShareOfToken(const DigestsByMember& digests, const Scene& scene) {
  const Hash128Value& first = digests.begin()->second;
  if (std::ranges::all_of(digests, [&](const auto& one) { return one.second == first; })) {
    return first;
  }
  Bytes all;
  for (const auto& [member, digest] : digests) {
    PutUuid(&all, scene.NodeOf(member).value());
    PutFixed(&all, digest.low);
    PutFixed(&all, digest.high);
  }
  return Hash128(all);
}

// An acknowledged commit is in the logs of at least so many nodes.
std::size_t FewestAcks(const ClusterState& state, const BucketProperties& bucket) {
  std::size_t acks = bucket.AcksWanted();
  for (const PartitionHomes& partition : state.placement) {
    acks = std::min(acks, partition.homes.size());
  }
  return acks;
}

}  // namespace

void ChangesCoordinator::Start(Outbox* out) {
  const Scene& scene = out->scene();
  if (const auto bucket = FindBucket(*scene.state, input_.bucket);
      !input_.bucket.empty() && !bucket.ok()) {
    done_ = true;
    return out->AnswerError(bucket.status());
  }
  for (std::size_t m = 0; m < scene.state->members.size(); ++m) {
    const auto index = static_cast<MemberIndex>(m);
    if (index != scene.self && !MayHoldForOthers(scene, index)) continue;
    const NodeId& member = scene.NodeOf(index);
    ReplicaChanges request{.bucket = input_.bucket, .since = {}};
    if (const auto known = input_.cursor.find(member); known != input_.cursor.end()) {
      request.since = answer_.cursor[member] = known->second;
    }
    ++answer_.silent_members;
    if (index == scene.self) {
      Add(member, scene.changes->Read(request, scene.boot.id));
    } else if (scene.IsUp(index)) {
      asked_.emplace(out->Ask(member, std::move(request)), member);
    }
  }
  for (const auto& [node, position] : input_.cursor) {
    if (!answer_.cursor.contains(node)) ++lost_logs_;
  }
  give_up_at_ = scene.time.now + kPatience;
  if (!asked_.empty()) out->WakeAt(give_up_at_);
  Conclude(out);
}

void ChangesCoordinator::Add(const NodeId& member, const ChangesReply& reply) {
  --answer_.silent_members;
  answer_.cursor[member] = reply.position;
  answer_.has_gap = answer_.has_gap || reply.has_gap;
  if (reply.has_gap) ++lost_logs_;
  for (const auto& [bucket, epochs] : reply.changed) answer_.changed[bucket].Add(epochs);
  for (const auto& [epoch, hashes] : reply.added) {
    answer_.added[epoch].insert(hashes.begin(), hashes.end());
  }
}

void ChangesCoordinator::Handle(PeerReplied replied, Outbox* out) {
  const auto asked = asked_.extract(replied.operation);
  if (asked.empty()) return;
  const auto* reply = std::get_if<ChangesReply>(&replied.reply.value);
  if (replied.reply.status.ok() && reply != nullptr) Add(asked.mapped(), *reply);
  Conclude(out);
}

void ChangesCoordinator::HandleTime(Outbox* out) {
  Conclude(out);
}

void ChangesCoordinator::Conclude(Outbox* out) {
  if (done_ || (!asked_.empty() && out->scene().time.now < give_up_at_)) return;
  done_ = true;
  if (const BucketProperties* bucket = out->scene().state->FindBucket(input_.bucket)) {
    const std::size_t logs =
        std::min(FewestAcks(*out->scene().state, *bucket), input_.cursor.size());
    answer_.has_gap = lost_logs_ > 0 && lost_logs_ + answer_.silent_members >= logs;
  }
  out->AnswerWith(std::move(answer_));
}

void HoursCoordinator::Fail(Status status, Outbox* out) {
  done_ = true;
  out->AnswerError(std::move(status));
}

void HoursCoordinator::Start(Outbox* out) {
  const Scene& scene = out->scene();
  const auto bucket = FindBucket(*scene.state, input_.bucket);
  if (!bucket.ok()) return Fail(bucket.status(), out);
  const auto range = ReadableRange(input_.range, *scene.state, input_.bucket, scene.now_seconds());
  if (!range.ok()) return Fail(range.status(), out);
  const std::uint64_t limit = std::min(range->limit.value(), kMaxEpoch);
  const ReplicaHours request{.bucket = input_.bucket,
                             .first_hour = std::min(range->first.value(), limit) / kHourSeconds,
                             .limit_hour = (limit + kHourSeconds - 1) / kHourSeconds};
  asked_.clear();
  replies_.clear();
  for (std::size_t m = 0; m < scene.state->members.size(); ++m) {
    const auto member = static_cast<MemberIndex>(m);
    if (member == scene.self) {
      const OperationId operation = out->Begin();
      asked_.emplace(operation, member);
      out->Do(ListHourDigests{request, operation});
    } else if (MayHoldForOthers(scene, member) && scene.IsUp(member)) {
      asked_.emplace(out->Ask(scene.NodeOf(member), request), member);
    }
  }
  started_ = scene.time.now;
  out->WakeAt(started_ + kPatience);
  out->WakeAt(started_ + kLongestWait);
}

// Members and partitions may have other numbers now.
void HoursCoordinator::HandleNewState(Outbox* out) {
  if (!done_) Start(out);
}

void HoursCoordinator::Handle(PeerReplied replied, Outbox* out) {
  auto* reply = std::get_if<HoursReply>(&replied.reply.value);
  const bool counts = replied.reply.status.ok() && reply != nullptr &&
                      reply->partition_bits == out->scene().state->partition_bits;
  Take(replied.operation, counts ? std::optional(std::move(*reply)) : std::nullopt, out);
}

void HoursCoordinator::Handle(HoursDone done, Outbox* out) {
  Take(done.operation, done.status.ok() ? std::optional(std::move(done.page)) : std::nullopt, out);
}

void HoursCoordinator::Take(OperationId operation, std::optional<HoursReply> reply, Outbox* out) {
  const auto asked = asked_.extract(operation);
  if (asked.empty()) return;
  if (reply) replies_[asked.mapped()] = *std::move(reply);
  Conclude(out);
}

void HoursCoordinator::HandleTime(Outbox* out) {
  Conclude(out);
}

Coverage HoursCoordinator::CoverageOf(const Scene& scene) const {
  std::vector<Presence> presence;
  for (const Member& member : scene.state->members) {
    const auto index = static_cast<MemberIndex>(presence.size());
    presence.push_back(PresenceOf(member, scene.IsUp(index), replies_.contains(index)));
  }
  return std::ranges::min(CoverageOfPartitions(*scene.state, scene.RulesOf(input_.bucket),
                                               scene.removed_racks, presence));
}

HoursAnswer HoursCoordinator::Merge(const Scene& scene) const {
  std::optional<std::uint64_t> next_hour;
  for (const auto& [member, reply] : replies_) {
    if (reply.next_hour && (!next_hour || *reply.next_hour < *next_hour)) {
      next_hour = reply.next_hour;
    }
  }
  std::vector<std::map<std::uint64_t, DigestsByMember>> found(scene.state->partitions());
  for (const auto& [member, reply] : replies_) {
    for (const HourLine& line : reply.lines) {
      if (line.partition.value() >= found.size() || (next_hour && line.hour >= *next_hour))
        continue;
      found[line.partition.value()][line.hour][member] = line.sum;
    }
  }
  HoursAnswer answer;
  if (next_hour) answer.next_from = EpochsOfHour(*next_hour).first;
  const BucketRules rules = scene.RulesOf(input_.bucket);
  for (std::size_t p = 0; p < found.size(); ++p) {
    if (found[p].empty()) continue;
    const Holders holders = HoldersOf(scene.state->placement[p], rules);
    for (auto& [hour, digests] : found[p]) {
      for (const MemberIndex member : holders.incoming) digests.erase(member);
      if (digests.empty()) continue;
      for (const MemberIndex member : holders.readers) {
        if (replies_.contains(member)) digests.try_emplace(member);
      }
      XorInto(ShareOfToken(digests, scene), &answer.tokens[hour]);
    }
  }
  return answer;
}

void HoursCoordinator::Conclude(Outbox* out) {
  if (done_) return;
  const Scene& scene = out->scene();
  const Duration waited = scene.time.now - started_;
  if (!asked_.empty() && waited < kPatience) return;
  const Coverage coverage = CoverageOf(scene);
  if (!asked_.empty() && waited < kLongestWait && coverage != Coverage::kComplete) return;
  if (coverage == Coverage::kTooFewHomes) {
    return Fail(Unavailable("too few replicas of a partition answer to list the hours"), out);
  }
  done_ = true;
  HoursAnswer answer = Merge(scene);
  answer.partial = coverage == Coverage::kPartial;
  out->AnswerWith(std::move(answer));
}

}  // namespace carillon
