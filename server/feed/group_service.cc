#include "server/feed/group_service.h"

#include <optional>
#include <utility>

#include "base/log.h"
#include "feed/documents.h"
#include "net/frames/call.h"
#include "server/query/query_run.h"

namespace carillon {
namespace {

constexpr auto kGroupsReloadEvery = std::chrono::seconds(1);
constexpr auto kAnswerWithin = std::chrono::seconds(15);

}  // namespace

void GroupService::Start() {
  thread_ = std::thread([this] { Loop(); });
}

void GroupService::Stop() {
  std::vector<GroupCall> waiting;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    waiting.swap(unknown_);
    wake_.notify_all();
  }
  if (thread_.joinable()) thread_.join();
  for (const GroupCall& call : waiting) call.done(Unavailable("the node is shutting down"));
}

void GroupService::Take(v1::TakeBatchesRequest request, Done done) {
  for (const v1::DoneBatch& one : request.done()) {
    if (one.result().size() <= kMaxResultBytes) continue;
    return done(InvalidArgument("the result of batch {} has {} bytes; the limit is {}", one.id(),
                                one.result().size(), kMaxResultBytes));
  }
  if (parts_.node->state()->FindBucket(kGroupsBucket) == nullptr) {
    return done(NotFound("no group '{}'", request.group()));
  }
  const std::optional<Member> node = FirstReplicaOf(
      parts_, kGroupsBucket, {Epoch(0), "1", "group", kGroupWindowType, request.group(), 0});
  if (!node) return done(Unavailable("all replicas of group {} are down", request.group()));
  if (node->node == parts_.self) return Dispatch({std::move(request), std::move(done)});
  parts_.links->Ask(
      node->address, 1, FrameKind::kCall,
      EncodeCall(CallMethod::kTakeBatches, Rope(request.SerializeAsString())), kAnswerWithin,
      [done = std::move(done)](const StatusOr<SharedBytes>& body) {
        if (!body.ok()) return done(body.status());
        v1::TakeBatchesResponse response;
        const ByteSpan bytes = body->view();
        if (!response.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
          return done(Unavailable("malformed response"));
        }
        done(std::move(response));
      },
      MarkOf(node->node));
}

void GroupService::TakeHere(const SharedBytes& request, std::function<void(StatusOr<Rope>)> done) {
  v1::TakeBatchesRequest decoded;
  const ByteSpan bytes = request.view();
  if (!decoded.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return done(InvalidArgument("not a TakeBatchesRequest"));
  }
  Dispatch({std::move(decoded), [done = std::move(done)](const auto& response) {
              if (!response.ok()) return done(response.status());
              done(Rope(response->SerializeAsString()));
            }});
}

void GroupService::Dispatch(GroupCall call) {
  std::unique_lock lock(mutex_);
  if (stopping_) {
    lock.unlock();
    return call.done(Unavailable("the node is shutting down"));
  }
  const auto runner = runners_.find(call.request.group());
  if (runner != runners_.end()) return runner->second->Take(std::move(call));
  unknown_.push_back(std::move(call));
  wake_.notify_all();
}

void GroupService::Loop() {
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    wake_.wait_for(lock, kGroupsReloadEvery, [this] { return stopping_ || !unknown_.empty(); });
    if (stopping_) break;
    std::vector<GroupCall> unknown;
    unknown.swap(unknown_);
    lock.unlock();
    const Status status = Follow();  // what cannot be read now is read the next time
    lock.lock();
    for (GroupCall& call : unknown) {
      const auto runner = runners_.find(call.request.group());
      if (runner != runners_.end()) {
        runner->second->Take(std::move(call));
      } else {
        call.done(status.ok() ? NotFound("no group '{}'", call.request.group()) : status);
      }
    }
  }
  std::map<std::string, std::unique_ptr<GroupRunner>> runners;
  runners.swap(runners_);
  lock.unlock();
  runners.clear();
}

Status GroupService::Follow() {
  ASSIGN_OR_RETURN(const DefinitionCache::Lines lines, definitions_.Read());
  if (lines == followed_) return OkStatus();
  std::map<std::string, Group> groups;
  std::map<std::string, std::map<ChunkKey, EpochRange>> ranges;
  for (const StoredLine& one : *lines) {
    if (one.key.type == kGroupRangeType) {
      const StatusOr<EpochRange> range = DecodeGroupRange(one.line);
      if (range.ok()) ranges[one.key.subtype][one.key] = *range;
    }
    if (one.key.type != kGroupType) continue;
    StatusOr<Group> group = DecodeGroup(one.line);
    if (!group.ok()) LogWarning("{}: {}", ToString(one.key), Message(group.status()));
    if (!group.ok() || !Validate(*group).ok() || groups.size() >= kMaxGroups) continue;
    Group& known = groups[group->name];  // of two definitions the later one counts
    if (known.name.empty() || known.generation < group->generation) known = *std::move(group);
  }
  std::vector<std::unique_ptr<GroupRunner>> ended;
  const std::lock_guard lock(mutex_);
  for (auto at = runners_.begin(); at != runners_.end();) {
    const auto found = groups.find(at->first);
    if (found != groups.end() && found->second == at->second->group()) {
      ++at;
      continue;
    }
    ended.push_back(std::move(at->second));
    at = runners_.erase(at);
  }
  for (const auto& [name, group] : groups) {
    std::unique_ptr<GroupRunner>& runner = runners_[name];
    if (runner == nullptr) runner = std::make_unique<GroupRunner>(parts_, group);
    runner->SetRanges(std::move(ranges[name]));
  }
  followed_ = lines;
  return OkStatus();
}

}  // namespace carillon
