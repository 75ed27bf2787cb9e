#include "server/feed/hook_service.h"

#include <algorithm>
#include <utility>

#include "server/query/query_run.h"

namespace carillon {
namespace {

constexpr auto kHooksReloadEvery = std::chrono::seconds(1);
// The runner of a removed hook writes once more when it ends.
constexpr auto kTidyAfter = 3 * kHookLinesAge;

}  // namespace

HookService::HookService(const NodeContext& parts)
    : parts_(parts), lines_(parts.store, kHooksBucket), thread_([this] { Loop(); }) {}

HookService::~HookService() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    wake_.notify_all();
  }
  thread_.join();
}

void HookService::Loop() {
  std::unique_lock lock(mutex_);
  while (!wake_.wait_for(lock, kHooksReloadEvery, [this] { return stopping_; })) {
    lock.unlock();
    (void)Follow();  // what cannot be read now is read the next time
    lock.lock();
  }
  lock.unlock();
  runners_.clear();
}

Status HookService::Follow() {
  ASSIGN_OR_RETURN(const DefinitionCache::Lines lines, lines_.Read(kHookLinesAge));
  std::map<std::string, Hook> hooks;
  for (const StoredLine& one : *lines) {
    if (one.key.type != kHookType) continue;
    StatusOr<Hook> hook = DecodeHook(one.line);  // one that is unreadable hinders no other
    if (!hook.ok() || !Validate(*hook).ok() || hooks.size() >= kMaxHooks) continue;
    std::string name = hook->name;
    hooks[std::move(name)] = *std::move(hook);
  }
  std::erase_if(runners_, [&](const auto& one) {
    const auto found = hooks.find(one.first);
    return found == hooks.end() || !(found->second == one.second->hook());
  });
  for (const auto& [name, hook] : hooks) {
    if (!runners_.contains(name)) {
      runners_.emplace(name, std::make_unique<HookRunner>(parts_, &lines_, hook));
    }
  }
  const Instant now = parts_.clock->Now();
  if (std::exchange(followed_, lines) != lines) tidy_at_ = now + kTidyAfter;
  if (!tidy_at_ || now < *tidy_at_) return OkStatus();
  const Status tidied = RemoveLeftRecords();
  tidy_at_ = tidied.ok() ? std::nullopt : std::optional(now + kTidyAfter);
  return tidied;
}

// The definitions are read after the list: so they have the hook of each record that is new.
Status HookService::RemoveLeftRecords() {
  if (!IsFirstReplica(parts_, kHooksBucket, {Epoch(0), "1", "hook", kDeliveredType, "", 0})) {
    return OkStatus();
  }
  const Epoch limit(WallSeconds(parts_.clock->WallNow()) + 1);
  for (std::optional<Epoch> from = Epoch(1); from;) {
    ASSIGN_OR_RETURN(const SecondsAnswer page,
                     parts_.store->ListSeconds(kHooksBucket, {.first = *from, .limit = limit}, {}));
    ASSIGN_OR_RETURN(const DefinitionCache::Lines lines, lines_.Read());
    const auto is_defined = [&](const std::string& name) {
      return std::any_of(lines->begin(), lines->end(), [&](const StoredLine& one) {
        return one.key.type == kHookType && one.key.subtype == name;
      });
    };
    for (const Second& second : page.seconds) {
      std::vector<ChunkKey> left;
      for (const ChunkInfo& chunk : second.chunks) {
        const bool is_left = chunk.key.type == kDeliveredType && !is_defined(chunk.key.subtype);
        if (is_left) left.push_back(chunk.key);
      }
      RETURN_IF_ERROR(RemoveChunks(parts_.store, kHooksBucket, left));
    }
    from = page.next_from;
  }
  return OkStatus();
}

}  // namespace carillon
