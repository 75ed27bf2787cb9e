#include "server/feed/hook_shares.h"

#include <mutex>
#include <utility>

#include <fmt/ranges.h>

#include "base/process/log.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxRequestChunks = 10'000;  // so that a request fits into a frame

HookAnswer NotDelivered(std::string_view why) {
  return {.kind = HookAnswer::Kind::kAway, .trouble = std::string(why)};
}

}  // namespace

// Shared with the callbacks of the requests, which may outlive the HookShares.
struct HookShares::Inbox {
  std::mutex mutex;
  std::map<std::uint64_t, StatusOr<SharedBytes>> replies;  // by the id of the request
};

HookShares::HookShares(Hook hook, HookPeers peers, const Clock* clock)
    : hook_(std::move(hook)),
      peers_(std::move(peers)),
      clock_(clock),
      inbox_(std::make_shared<Inbox>()) {}

void HookShares::Start(std::uint64_t epoch, HookMark mark, HookLack lack,
                       std::vector<ChunkInfo> chunks) {
  deliveries_[epoch] = {.mark = mark, .lack = std::move(lack), .memory = Lease(peers_.memory)};
  Assign(peers_.owners(), {.epoch = epoch, .chunks = std::move(chunks)});
}

void HookShares::Assign(const ChunkOwners& owners, Work work) {
  std::set<std::size_t> avoided;
  for (std::size_t member = 0; member < owners.CountMembers(); ++member) {
    if (work.tried.contains(owners.MemberOf(member).name)) avoided.insert(member);
  }
  const bool has_replicas = !work.is_last_try && owners.FindBucket(hook_.bucket) != nullptr;
  std::map<std::size_t, std::vector<ChunkInfo>> by_member;
  if (work.chunks.empty()) by_member[ChunkOwners::kNobody];
  for (ChunkInfo& chunk : std::exchange(work.chunks, {})) {
    const std::size_t member =
        has_replicas ? owners.Of(hook_.bucket, chunk.key, avoided) : ChunkOwners::kNobody;
    by_member[member].push_back(std::move(chunk));
  }
  for (auto& [replica, chunks] : by_member) {
    Work part = work;
    part.is_last_try = replica == ChunkOwners::kNobody;
    const std::size_t member = part.is_last_try ? ChooseFetcher(owners, work) : replica;
    if (member == ChunkOwners::kNobody) {
      HookAnswer* const failure = &deliveries_.at(work.epoch).failure;
      KeepDecisiveFailure(failure, work.failure);
      KeepDecisiveFailure(failure, NotDelivered("no node can take the chunks"));
      continue;
    }
    for (ChunkInfo& chunk : chunks) {
      if (part.chunks.size() == kMaxRequestChunks) {
        Ask(owners.MemberOf(member), part);
        part.chunks.clear();
      }
      part.chunks.push_back(std::move(chunk));
    }
    Ask(owners.MemberOf(member), std::move(part));
  }
}

// The node for chunks that no replica has processed. Seconds take turns among the nodes whose
// programs work, or else among all.
std::size_t HookShares::ChooseFetcher(const ChunkOwners& owners, const Work& work) const {
  if (work.is_last_try) return ChunkOwners::kNobody;
  std::vector<std::size_t> working;
  std::vector<std::size_t> failing;
  for (std::size_t member = 0; member < owners.CountMembers(); ++member) {
    const std::string& name = owners.MemberOf(member).name;
    if (!owners.IsUp(member) || work.tried.contains(name)) continue;
    (failing_.contains(name) ? failing : working).push_back(member);
  }
  const std::vector<std::size_t>& choice = working.empty() ? failing : working;
  return choice.empty() ? ChunkOwners::kNobody : choice[work.epoch % choice.size()];
}

void HookShares::Ask(const Member& member, Work work) {
  Delivery& delivery = deliveries_.at(work.epoch);
  const Bytes request = Encode(ShareRequest{.hook = hook_,
                                            .node = member.name,
                                            .epoch = work.epoch,
                                            .mark = delivery.mark,
                                            .lack = delivery.lack,
                                            .chunks = work.chunks});
  ++delivery.requests;
  work.node = member.name;
  work.since = clock_->Now();
  const std::uint64_t id = ++last_id_;
  asked_.emplace(id, std::move(work));
  peers_.ask(member, request, [id, inbox = inbox_, memory = peers_.memory](StatusOr<Bytes> reply) {
    StatusOr<SharedBytes> charged =
        reply.ok() ? Charge(memory, SharedBytes(*std::move(reply))) : reply.status();
    const std::lock_guard lock(inbox->mutex);
    inbox->replies.emplace(id, std::move(charged));
  });
}

void HookShares::Poll() {
  std::unique_lock lock(inbox_->mutex);
  auto replies = std::exchange(inbox_->replies, {});
  lock.unlock();
  if (asked_.empty() && failing_.empty()) return;
  const ChunkOwners owners = peers_.owners();
  std::set<std::string> up;
  for (std::size_t member = 0; member < owners.CountMembers(); ++member) {
    if (owners.IsUp(member)) up.insert(owners.MemberOf(member).name);
  }
  for (const auto& [id, work] : asked_) {
    if (!up.contains(work.node)) replies.emplace(id, Unavailable("the node is down"));
  }
  while (!replies.empty()) {
    const auto reply = replies.extract(replies.begin());
    HandleReply(owners, reply.key(), reply.mapped());
  }
  std::erase_if(failing_, [&](const auto& one) { return !up.contains(one.first); });
}

void HookShares::HandleReply(const ChunkOwners& owners, std::uint64_t id,
                             const StatusOr<SharedBytes>& bytes) {
  auto found = asked_.extract(id);
  if (found.empty()) return;  // it was abandoned
  Work& work = found.mapped();
  Delivery& delivery = deliveries_.at(work.epoch);
  --delivery.requests;
  const StatusOr<ShareReply> reply =
      bytes.ok() ? DecodeShareReply(bytes->view(), work.chunks.size()) : bytes.status();
  HookAnswer failure = reply.ok() ? reply->failure : NotDelivered(Message(reply.status()));
  if (reply.ok()) {
    AddEvents(&delivery, reply->events);
    std::vector<ChunkInfo> undone;
    for (const std::uint32_t index : reply->undone) undone.push_back(work.chunks[index]);
    work.chunks = std::move(undone);
  }
  if (failure.is_done()) {
    failing_.erase(work.node);
    return;
  }
  if (reply.ok() && reply->blames_program) NoteFailing(work.node, failure.trouble);
  failure.trouble = fmt::format("{}: {}", work.node, failure.trouble);
  KeepDecisiveFailure(&work.failure, failure);
  work.tried.insert(work.node);
  Assign(owners, std::move(work));
}

// A program that fails now and then must not fill the log.
void HookShares::NoteFailing(const std::string& node, const std::string& trouble) {
  const bool is_news = failing_.insert_or_assign(node, trouble).second;
  if (!is_news || clock_->Now() < log_at_) return;
  log_at_ = clock_->Now() + std::chrono::minutes(1);
  LogWarning("hook {}: the program on {} fails: {}", hook_.name, node, trouble);
}

void HookShares::AddEvents(Delivery* delivery, ByteSpan events) {
  const std::size_t size = delivery->events.size() + events.size();
  if (size > kMaxHookResultBytes) {
    return KeepDecisiveFailure(
        &delivery->failure,
        {.kind = HookAnswer::Kind::kRefused,
         .trouble = fmt::format("the responses to the second are larger than {} MiB together",
                                kMaxHookResultBytes >> 20)});
  }
  if (const Status covered = delivery->memory.Cover(size); !covered.ok()) {
    return KeepDecisiveFailure(&delivery->failure, NotDelivered(Message(covered)));
  }
  delivery->events += events;
}

std::optional<HookAnswer> HookShares::Take(std::uint64_t epoch) {
  if (deliveries_.at(epoch).requests > 0) return std::nullopt;
  auto taken = deliveries_.extract(epoch);
  Delivery& delivery = taken.mapped();
  if (!delivery.failure.is_done()) return std::move(delivery.failure);
  return HookAnswer{.body = std::move(delivery.events)};
}

std::string HookShares::DescribeNodes() const {
  constexpr std::size_t kMaxNamed = 5;
  std::map<std::string, std::string> troubles = failing_;
  for (const auto& [id, work] : asked_) {  // the oldest first
    const auto waited = std::chrono::floor<std::chrono::seconds>(clock_->Now() - work.since);
    if (waited < kSlowAfter) break;
    troubles.emplace(work.node, fmt::format("slow, a second has waited {} s", waited.count()));
  }
  std::vector<std::string> named;
  for (const auto& [node, trouble] : troubles) {
    if (named.size() == kMaxNamed) {
      named.push_back(fmt::format("and {} more nodes", troubles.size() - kMaxNamed));
      break;
    }
    named.push_back(fmt::format("{}: {}", node, trouble));
  }
  return fmt::format("{}", fmt::join(named, "; "));
}

}  // namespace carillon
