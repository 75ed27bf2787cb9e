// The part of QueryRun that has members compute their shares, and computes what none of them could.
#include <algorithm>
#include <future>
#include <tuple>

#include "base/chunk/chunk_codec.h"
#include "net/frames/call.h"
#include "query/plan/versions.h"
#include "server/query/run/query_run.h"

namespace carillon {
namespace {

constexpr auto kShareTimeout = std::chrono::minutes(5);
constexpr auto kTellEvery = std::chrono::milliseconds(500);  // whoever asks gives up the silent
constexpr auto kCheckCancelEvery = std::chrono::milliseconds(50);

}  // namespace

struct QueryRun::Share {
  std::size_t member = 0;
  Chunks chunks;
  std::vector<AskedHour> hours;
  std::uint64_t partitions = 0;  // as of ChunkOwners::Shares, if there are hours
  std::promise<StatusOr<ComputeReply>> reply;
  std::unique_ptr<sql::Partial> here;  // of this node, instead of the reply's bytes
  Lease memory;                        // for the reply's bytes
  Bytes id;                            // at another node: ComputeIdOf
  CancelFlag cancelled = std::make_shared<std::atomic<bool>>(false);  // on this node
  bool is_taken = false;                                              // its reply has come
  bool may_be_older = false;  // its member may refuse valid SQL
  Instant ended;

  void End(const Clock& clock, StatusOr<ComputeReply> result) {
    ended = clock.Now();
    reply.set_value(std::move(result));
  }
};

void QueryRun::StartShare(const std::shared_ptr<Share>& share) {
  if (places_->IsSelf(share->member)) {
    sql::Limits limits = parts_.limits;
    limits.poll = [poll = std::move(limits.poll), cancelled = share->cancelled] {
      return cancelled->load() ? Cancelled("the query was cancelled") : poll();
    };
    return parts_.computer->Start({.query = shared_query_,
                                   .bucket = source_->bucket,
                                   .chunks = share->chunks,
                                   .now_us = now_us_,
                                   .limits = std::move(limits),
                                   .hours = share->hours,
                                   .share = share->partitions},
                                  [share, clock = parts_.clock](StatusOr<Computed> computed) {
                                    if (!computed.ok())
                                      return share->End(*clock, computed.status());
                                    share->here = std::move(computed->partial);
                                    share->End(*clock,
                                               ComputeReply{.partial = {},
                                                            .counts = computed->counts,
                                                            .missing = std::move(computed->missing),
                                                            .hours = std::move(computed->hours)});
                                  });
  }
  share->may_be_older = parts_.node->state()->level < kLevel4;
  const bool is_marked = share->may_be_older && !sql::IsSameInVersion3(*source_);
  const Bytes order =
      Encode(ComputeRequest{.sql = std::string(is_marked ? kVersion4Mark : "") + shared_sql_,
                            .now_us = now_us_,
                            .parameters = order_.parameters,
                            .bucket = source_->bucket,
                            .chunks = share->chunks,
                            .hours = share->hours,
                            .share = share->partitions});
  share->id = ComputeIdOf(order);
  share->memory = Lease(node_budget_);
  const Member& member = places_->MemberOf(share->member);
  parts_.links->Ask(
      member.address, 0, FrameKind::kCall, EncodeCall(CallMethod::kComputeChunks, Rope(order)),
      kShareTimeout,
      [share, clock = parts_.clock](const StatusOr<SharedBytes>& body) {
        const Status status = body.ok() ? share->memory.Resize(body->size()) : body.status();
        share->End(*clock,
                   status.ok() ? DecodeComputeReply(body->view()) : StatusOr<ComputeReply>(status));
      },
      MarkOf(member.node));
}

// The call follows the share's request on the same connection, and so cannot overtake it.
void QueryRun::CancelShare(Share* share) const {
  *share->cancelled = true;
  if (share->is_taken || share->id.empty() || parts_.node->state()->level < kLevel3) return;
  const Member& member = places_->MemberOf(share->member);
  parts_.links->Ask(
      member.address, 0, FrameKind::kCall, EncodeCall(CallMethod::kCancelCompute, Rope(share->id)),
      kShareTimeout, [](const StatusOr<SharedBytes>& /*reply*/) {}, MarkOf(member.node));
}

// Waits for a share, and merges it. Adds to `left` what its member has not computed.
Status QueryRun::TakeShare(Share* share, Instant began, Chunks* left) {
  std::future<StatusOr<ComputeReply>> future = share->reply.get_future();
  for (int waits = 1; future.wait_for(kCheckCancelEvery) != std::future_status::ready; ++waits) {
    RETURN_IF_ERROR(CheckCancelled());
    if (progress_ && waits % (kTellEvery / kCheckCancelEvery) == 0) progress_(answer_.progress);
  }
  const StatusOr<ComputeReply> reply = future.get();
  // After a time-out the member still computes.
  if (reply.status().code() == StatusCode::kDeadlineExceeded) CancelShare(share);
  share->is_taken = true;
  const std::string& name = places_->MemberOf(share->member).name;
  auto& explained = explanation_.shares[name];
  if (order_.waits) order_.waits(name, began, share->ended);
  if (!reply.ok()) {
    RETURN_IF_ERROR(CheckCancelled());
    const StatusCode code = reply.status().code();
    if ((code == StatusCode::kInvalidArgument && !share->may_be_older) ||
        code == StatusCode::kResourceExhausted) {
      return reply.status();
    }
    // Away, or of a version that computes nothing: whoever has the chunks gives them.
    explained.failed = true;
    left->insert(left->end(), share->chunks.begin(), share->chunks.end());
    return OkStatus();
  }
  if (share->chunks.empty() && reply->hours.hours.empty()) return OkStatus();
  RETURN_IF_ERROR(share->here ? partial_->Merge(std::move(*share->here))
                              : partial_->Merge(reply->partial));
  share->here.reset();
  answer_.progress.read.Add(reply->counts);
  explained.read.Add(reply->counts);
  explained.seconds += std::chrono::duration<double>(share->ended - began).count();
  for (const std::uint32_t place : reply->missing) {
    if (place < share->chunks.size()) left->push_back(share->chunks[place]);
  }
  for (const std::uint64_t hour : reply->hours.hours) unlisted_[hour].insert(share->member);
  for (const ChunkKey& key : reply->hours.missing) left->push_back({.key = key});
  answer_.progress.listed_events += reply->hours.events;
  return OkStatus();
}

Status QueryRun::Compute(Chunks chunks) {
  Shares shares;
  Chunks left;  // for this thread
  for (ChunkInfo& chunk : chunks) {
    const std::size_t member = places_->Of(source_->bucket, chunk.key);
    if (member == ChunkOwners::kNobody) {
      left.push_back(std::move(chunk));
      continue;
    }
    std::shared_ptr<Share>& share = shares[member];
    if (share == nullptr) share = std::make_shared<Share>(Share{.member = member});
    share->chunks.push_back(std::move(chunk));
  }
  const auto explained = [this](std::size_t member) {
    return &explanation_.shares[places_->MemberOf(member).name];
  };
  for (const auto& [member, share] : shares) {
    explained(member)->chunks += share->chunks.size();
    for (const ChunkInfo& chunk : share->chunks) explained(member)->bytes += chunk.value_bytes;
  }
  if (source_->explain == sql::Explain::kPlan) {
    explanation_.fetched += left.size();
    return OkStatus();
  }
  return RunShares(shares, std::move(left));
}

// Fills unlisted_ with the hours that all members have computed. The others are left out whole: a
// later list could show a deletion that has moved events from one member's share to another's.
Status QueryRun::ComputeHours(const std::vector<AskedHour>& hours,
                              const ChunkOwners::Shares& members) {
  const auto before = std::tuple(answer_.progress, explanation_, undecodable_);
  for (std::vector<AskedHour> asked = hours; !asked.empty();) {
    Shares shares;
    for (const auto& [member, partitions] : members) {
      shares[member] = std::make_shared<Share>(
          Share{.member = member, .chunks = {}, .hours = asked, .partitions = partitions});
    }
    auto others = std::exchange(partial_, std::make_unique<sql::Partial>(source_, parts_.limits));
    const Status status = RunShares(shares, {});
    const std::unique_ptr<sql::Partial> computed = std::exchange(partial_, std::move(others));
    RETURN_IF_ERROR(status);
    const auto is_mixed = [&](const auto& hour) { return hour.second.size() < members.size(); };
    if (std::erase_if(unlisted_, is_mixed) == 0) {
      return unlisted_.empty() ? OkStatus() : partial_->Merge(std::move(*computed));
    }
    std::erase_if(asked, [&](const AskedHour& hour) { return !unlisted_.contains(hour.hour); });
    unlisted_.clear();
    std::tie(answer_.progress, explanation_, undecodable_) = before;
  }
  return OkStatus();
}

// `left`: for this thread.
Status QueryRun::RunShares(const Shares& shares, Chunks left) {
  const Instant began = parts_.clock->Now();
  for (const auto& [member, share] : shares) {
    if (order_.waits) order_.waits(places_->MemberOf(member).name, began, std::nullopt);
    StartShare(share);
  }
  Status status;
  for (const auto& [member, share] : shares) {
    if (status.ok()) status = TakeShare(share.get(), began, &left);
    if (!status.ok()) CancelShare(share.get());
  }
  RETURN_IF_ERROR(status);
  explanation_.fetched += left.size();
  return ComputeHere(left);
}

Status QueryRun::ComputeHere(const Chunks& chunks) {
  constexpr std::size_t kAtOnce = 1000;
  sql::Scan scan(source_, partial_.get());
  for (std::size_t first = 0; first < chunks.size(); first += kAtOnce) {
    const Chunks some(
        chunks.begin() + static_cast<std::ptrdiff_t>(first),
        chunks.begin() + static_cast<std::ptrdiff_t>(std::min(first + kAtOnce, chunks.size())));
    const auto values = parts_.store->GetChunks(source_->bucket, some);
    for (const ChunkInfo& chunk : some) {
      RETURN_IF_ERROR(CheckCancelled());
      const StatusOr<SharedBytes> value = values->Next();
      const StatusOr<Bytes> events = value.ok()
                                         ? opener_.Open(source_->bucket, chunk.key, value->view())
                                         : StatusOr<Bytes>(value.status());
      // A dictionary may come back, so its chunks are missing rather than undecodable.
      if (!events.ok() && value.ok() && DictionaryIdOf(value->view()) == 0) {
        if (undecodable_++ == 0)
          first_undecodable_ = fmt::format("{}: {}", ToString(chunk.key), Message(events.status()));
        continue;
      }
      if (!events.ok()) {
        met_removal_ = value.status().code() == StatusCode::kNotFound;  // not its dictionary
        if (!order_.allow_partial || met_removal_) {
          return Annotate(events.status(), fmt::format("chunk {}", ToString(chunk.key)));
        }
        answer_.partial = true;
        continue;
      }
      ++answer_.progress.read.chunks;
      answer_.progress.read.bytes += value->size();
      RETURN_IF_ERROR(scan.Add(chunk.key, *events));
    }
  }
  answer_.progress.read.events += scan.counts().events;
  answer_.progress.read.unreadable += scan.counts().unreadable;
  return OkStatus();
}

}  // namespace carillon
