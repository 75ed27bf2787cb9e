// How a GroupSink answers its members.
#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "base/process/log.h"
#include "base/reason.h"
#include "server/feed/group_sink.h"

namespace carillon {
namespace {

constexpr auto kLongestWait = std::chrono::seconds(10);
constexpr std::size_t kMaxBatchesAtOnce = 100;  // of one answer
constexpr std::size_t kMaxTrouble = 300;        // bytes of what a member says is wrong

// Whether `id` rewrites an export's files in a window that a shortened ttl only hides. That skips
// no event, so it need not wait for the clock to settle.
bool RewritesHiddenFile(const BucketStore& store, const Group& group, const BatchId& id) {
  return group.files && (id.revision > 0 || id.number == 0) &&
         Epoch(id.window + group.window) > store.Edges(group.bucket).stored;
}

}  // namespace

void GroupSink::Take(GroupCall call) {
  const std::lock_guard lock(mutex_);
  calls_.push_back(std::move(call));
}

void GroupSink::Unload(const Status& why) {
  windows_.clear();
  knows_open_windows_ = false;
  postponed_ = {};
  ranges_done_.clear();
  gathers_from_ = 0;
  late_files_ = {};
  retries_ = {};
  // After a failed write this node is likely to go on, and its members with it.
  const bool may_go_on = why.code() == StatusCode::kAborted;
  if (!may_go_on) leases_ = {};
  const Status answer = may_go_on ? Unavailable("group {}: {}", group_.name, Message(why)) : why;
  std::unique_lock lock(mutex_);
  const std::vector<GroupCall> calls = std::exchange(calls_, {});
  lock.unlock();
  for (const Waiting& one : std::exchange(waiting_, {})) one.call.done(answer);
  for (const GroupCall& call : calls) call.done(answer);
}

// Returns when the next call that waits is over.
StatusOr<Duration> GroupSink::Serve() {
  std::unique_lock lock(mutex_);
  std::vector<GroupCall> calls = std::exchange(calls_, {});
  lock.unlock();
  for (GroupCall& call : calls) {
    const auto wait =
        std::min<Duration>(std::chrono::milliseconds(call.request.wait_ms()), kLongestWait);
    waiting_.push_back(
        {.call = std::move(call), .lost = {}, .until = store_->clock().Now() + wait});
  }
  for (std::size_t i = waiting_.size() - calls.size(); i < waiting_.size();) {
    const Status status = ApplyRequest(&waiting_[i]);
    if (status.ok()) {
      ++i;
    } else if (HasReason(status, ErrorReason::kPartialList)) {
      // The step has changed nothing. The member repeats its call, and the others go on.
      waiting_[i].call.done(status);
      waiting_.erase(waiting_.begin() + static_cast<std::ptrdiff_t>(i));
    } else {
      return Aborted("{}", Message(status));
    }
  }
  NoteFailures();
  RETURN_IF_ERROR(Save());
  const Instant now = store_->clock().Now();
  std::erase_if(waiting_, [&](const Waiting& one) { return Answer(one, now >= one.until); });
  // Leases end meanwhile.
  constexpr Duration kLookEvery = std::chrono::seconds(1);
  Duration next = waiting_.empty() || OpenBatches() == 0 ? kNoTurn : kLookEvery;
  for (const Waiting& one : waiting_) next = std::min(next, one.until - now);
  return next;
}

// Null: the id is of no batch of this group.
StatusOr<GroupSink::Held*> GroupSink::WindowOfBatch(const StatusOr<BatchId>& id) {
  if (!id.ok() || id->generation != group_.generation || id->window > kMaxEpoch) return nullptr;
  ASSIGN_OR_RETURN(Held* const held, WindowAt(id->window));
  if (!held->window.batches().empty()) return held;
  windows_.erase(id->window);
  return nullptr;
}

Status GroupSink::Finish(const v1::TakeBatchesRequest& request, const v1::DoneBatch& done,
                         std::vector<std::string>* lost) {
  const StatusOr<BatchId> id = ParseBatchId(done.id());
  ASSIGN_OR_RETURN(Held* const held, WindowOfBatch(id));
  // Whoever has it now does it again: what is done twice is told once.
  if (held == nullptr || leases_.IsOthers(*id, request.member(), store_->clock().Now())) {
    lost->push_back(done.id());
    return OkStatus();
  }
  // The clock may have jumped before the member read the chunks.
  if (held->window.IsOpen(group_, *id) && IsInDoubt(id->window) &&
      !RewritesHiddenFile(*store_, group_, *id)) {
    lost->push_back(done.id());
    leases_.GiveBack(*id, request.member());
    retries_.Forget(*id);
    return OkStatus();
  }
  // The member may have skipped chunks that were replaced since it was given them.
  const bool may_have_skipped = request.reading() == v1::READING_UNSPECIFIED && !group_.files &&
                                held->window.IsOpen(group_, *id);
  if (const auto range = may_have_skipped ? held->window.SecondsOf(*id) : std::nullopt) {
    RETURN_IF_ERROR(feed_->Poll());
    RETURN_IF_ERROR(Compare(*range).status());
    if (!mutations_.skips_remainders) held->window.RepeatRemainders(*id);
  }
  if (!request.lost_chunks().empty() && held->window.IsOpen(group_, *id)) {
    // A refill may have put them back since the member looked. Outside a recorded loss, a new
    // comparison would hand them out again in any case.
    const BucketEdges edges = store_->Edges(group_.bucket);
    for (const std::string& text : request.lost_chunks()) {
      const StatusOr<ChunkKey> key = ParseChunkKey(text);
      if (!key.ok() || !edges.HasOpenLossAt(key->epoch)) continue;
      if (group_.WindowOf(key->epoch.value()) != id->window) continue;
      postponed_.Add(EpochsFrom(key->epoch.value(), key->epoch.value() + 1));
    }
    held->window.ForgetLost(*id, {request.lost_chunks().begin(), request.lost_chunks().end()});
  }
  if (held->window.Finish(*id, done.result())) {
    held->is_changed = true;
    retries_.HandleDone(*id);
  } else {
    lost->push_back(done.id());
  }
  leases_.GiveBack(*id, request.member());
  return OkStatus();
}

// An export's batches are its files, which its manifest must list, so they count as unknown.
Status GroupSink::ShowOrSkip(Waiting* waiting) {
  const v1::TakeBatchesRequest& request = waiting->call.request;
  const StatusOr<BatchId> id = ParseBatchId(request.batch());
  ASSIGN_OR_RETURN(Held* const held, WindowOfBatch(id));
  if (held == nullptr || group_.files || id->number == 0 || id->revision != 0 ||
      id->number > held->window.batches().size()) {
    waiting->lost.push_back(request.batch());
    return OkStatus();
  }
  RETURN_IF_ERROR(ListEntries(id->window));
  FillBatch(*id, request.reading(), &waiting->shown.emplace());
  if (request.skip() && held->window.IsOpen(group_, *id) && held->window.Finish(*id, "skipped")) {
    LogInfo("group {}: an admin skips batch {}", group_.name, request.batch());
    held->is_changed = true;
    retries_.Forget(*id);
  }
  return OkStatus();
}

Status GroupSink::ApplyRequest(Waiting* waiting) {
  const v1::TakeBatchesRequest& request = waiting->call.request;
  if (!request.batch().empty()) RETURN_IF_ERROR(ShowOrSkip(waiting));
  for (const v1::DoneBatch& one : request.done()) {
    RETURN_IF_ERROR(Finish(request, one, &waiting->lost));
  }
  const Instant now = store_->clock().Now();
  for (const std::string& text : request.held()) {
    const StatusOr<BatchId> id = ParseBatchId(text);
    ASSIGN_OR_RETURN(const Held* const held, WindowOfBatch(id));
    const bool is_held = held != nullptr && held->window.IsOpen(group_, *id) &&
                         leases_.Renew(*id, request.member(), now);
    if (!is_held) waiting->lost.push_back(text);
  }
  for (const std::string& text : request.returned()) {
    const StatusOr<BatchId> id = ParseBatchId(text);
    if (id.ok() && id->generation == group_.generation) leases_.GiveBack(*id, request.member());
    if (!group_.files || !id.ok() || id->revision != BatchId::kNextRevision) continue;
    ASSIGN_OR_RETURN(Held* const held, WindowOfBatch(id));
    if (held != nullptr && held->window.Revise(group_, id->number)) {
      held->is_changed = true;
    } else {
      waiting->lost.push_back(text);
    }
  }
  if (!request.returned().empty()) last_failure_ = request.trouble().substr(0, kMaxTrouble);
  if (!request.member().empty()) {
    leases_.Hear(
        request.member(), now,
        {.text = request.trouble().substr(0, kMaxTrouble), .since = request.trouble_since()});
  }
  if (request.leaves()) leases_.Leave(request.member());
  return OkStatus();
}

// A consumer may give a bad batch back, leave, or crash.
void GroupSink::NoteFailures() {
  const Instant now = store_->clock().Now();
  for (const BatchId& id : retries_.Delivered()) {
    if (!leases_.IsFree(id, now)) continue;
    const auto held = windows_.find(id.window);
    if (held == windows_.end() || !held->second.window.IsOpen(group_, id)) {
      retries_.Forget(id);
    } else if (retries_.HandleFailure(id, now) && !group_.files) {
      held->second.window.Postpone(id);
      held->second.is_changed = true;
    }
  }
}

// Empty: no batch keeps failing.
std::string GroupSink::DescribeFailures() const {
  const std::vector<BatchId> ids = retries_.Postponed();
  if (ids.empty()) return "";
  return fmt::format("batch {} {} failing{}", ToString(ids.front()),
                     ids.size() == 1 ? "keeps" : fmt::format("and {} more keep", ids.size() - 1),
                     last_failure_.empty() ? "" : "; last error: " + last_failure_);
}

// False: it waits on.
bool GroupSink::Answer(const Waiting& waiting, bool is_over) {
  const v1::TakeBatchesRequest& request = waiting.call.request;
  v1::TakeBatchesResponse response;
  const bool wants = !request.member().empty() && !request.leaves() && request.max_batches() > 0;
  // After a pause of this node, the caller has timed out. Its batch would wait for a whole lease.
  const bool is_abandoned = store_->clock().Now() > waiting.until + BatchLeases::kLease;
  if (wants && !is_abandoned) HandOut(request, &response);
  if (wants && response.batches().empty() && waiting.lost.empty() && !is_over) return false;
  for (const std::string& id : waiting.lost) response.add_lost(id);
  response.set_lease_ms(static_cast<std::uint32_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(BatchLeases::kLease).count()));
  FillStatus(response.mutable_status());
  if (waiting.shown) *response.add_batches() = *waiting.shown;
  if (request.member().empty() && !group_.files) {
    for (const BatchId& id : retries_.Postponed()) {
      response.mutable_status()->add_postponed(ToString(id));
    }
  }
  waiting.call.done(std::move(response));
  return true;
}

// An export fails for its destination and not for its events, so it always keeps the order.
void GroupSink::HandOut(const v1::TakeBatchesRequest& request, v1::TakeBatchesResponse* response) {
  const Instant now = store_->clock().Now();
  const std::size_t most = std::min<std::size_t>(request.max_batches(), kMaxBatchesAtOnce);
  std::vector<BatchId> ids;
  bool is_in_doubt = true;  // only the oldest windows are
  for (const auto& [start, held] : windows_) {
    is_in_doubt = is_in_doubt && IsInDoubt(start);
    const auto offer = [&](const BatchId& id) {
      if (!is_in_doubt || RewritesHiddenFile(*store_, group_, id)) ids.push_back(id);
    };
    for (const GroupBatch& one : held.window.batches()) {
      if (held.window.IsReady(one)) offer(held.window.IdOf(group_, one));
    }
    if (held.window.IsReportDue(group_)) offer({.generation = group_.generation, .window = start});
  }
  std::erase_if(ids, [&](const BatchId& id) { return !leases_.IsFree(id, now); });
  if (group_.files) ids.resize(std::min(ids.size(), most));
  for (const BatchId& id : ids) {
    if (const Status listed = ListEntries(id.window); !listed.ok()) {
      trouble_ = Message(listed);
      return;
    }
  }
  if (group_.files) {
    for (const BatchId& id : ids) retries_.HandleDelivery(id);
  } else {
    ids = retries_.Deliver(ids, most, now);
  }
  for (const BatchId& id : ids) {
    leases_.Take(id, request.member(), now);
    FillBatch(id, request.reading(), response->add_batches());
  }
}

void GroupSink::FillBatch(const BatchId& id, v1::Reading reading, v1::Batch* batch) const {
  const Held& held = windows_.at(id.window);
  const GroupWindow& window = held.window;
  batch->set_id(ToString(id));
  batch->set_first_epoch(id.window);
  batch->set_limit_epoch(id.window + group_.window);
  if (id.number == 0) {
    batch->set_digest(window.ResultsDigest());
    batch->set_late(window.IsCheckDue());
    for (const GroupBatch& one : window.batches()) {
      v1::DoneBatch* const result = batch->add_results();
      result->set_id(ToString(window.IdOf(group_, one)));
      result->set_result(one.result);
    }
    return;
  }
  const GroupBatch& one = window.batches()[id.number - 1];
  // A replica that has missed a deletion would still return the removed chunks.
  const std::set<std::string_view> own(one.chunks.begin(), one.chunks.end());
  for (const std::string& key : window.RemainingChunks(one)) {
    if (reading != v1::READING_EVENTS && !own.contains(key)) continue;
    const auto found = held.entries.find(key);
    const Entry entry = found == held.entries.end() ? Entry() : found->second;
    batch->add_chunks(key);
    batch->add_value_bytes(entry.value_bytes);
    batch->add_value_crc32c(entry.value_crc);
  }
  for (const std::string& key : one.removed) batch->add_removed(key);
  batch->set_late(one.late);
  batch->set_bytes(one.bytes);
}

void GroupSink::FillStatus(v1::GroupStatus* status) const {
  status->set_bucket(group_.bucket);
  status->set_loss(loss_);
  status->set_position(end_ == Group::kNever ? 0 : end_);
  std::uint64_t bytes = 0;
  for (const auto& [start, held] : windows_) {
    if (!held.window.HasOpen(group_)) continue;
    if (status->oldest_open() == 0) status->set_oldest_open(start);
    for (const GroupBatch& batch : held.window.batches()) {
      if (!batch.done) bytes += batch.bytes;
    }
  }
  status->set_waiting(static_cast<std::uint32_t>(FreeBatches()));
  // A consumer must not pause between a probe and the batch that passes it.
  if (status->waiting() == 0 && retries_.IsProbing()) status->set_waiting(1);
  status->set_open(static_cast<std::uint32_t>(OpenBatches()));
  status->set_open_bytes(bytes);
  bool has_error = !trouble_.empty();
  const Instant now = store_->clock().Now();
  for (const BatchLeases::MemberWork& one : leases_.Members(now)) {
    v1::GroupMember* const member = status->add_members();
    member->set_name(one.member);
    member->set_batches(static_cast<std::uint32_t>(one.batches));
    member->set_trouble(one.trouble.text);
    member->set_trouble_since(one.trouble.since);
    has_error = has_error || !one.trouble.text.empty();
  }
  // Clients print the group's error in place of a consumer's, which says more.
  status->set_trouble(has_error ? trouble_ : DescribeFailures());
}

}  // namespace carillon
