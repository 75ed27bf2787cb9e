#pragma once

#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "feed/bucket_store.h"
#include "feed/documents.h"
#include "feed/hooks/backoff.h"
#include "feed/hooks/delivered.h"
#include "feed/hooks/hook.h"
#include "server/query/query_service.h"

namespace carillon {

// How old a list of kHooksBucket may be: what changes there is in force by then.
inline constexpr auto kHookLinesAge = std::chrono::seconds(3);

// Delivers one hook's seconds, in their order, on a thread of its own: a program that hangs holds
// up nobody else. One node does it for the ring, the first home of the hook's own key that is up.
// What was delivered is written to kHooksBucket every few seconds, so that another node goes on
// from there: each second is delivered at least once.
class HookRunner {
 public:
  // All of `parts`, and `lines`, outlive it. `lines`: of kHooksBucket.
  HookRunner(const NodeContext& parts, DefinitionCache* lines, Hook hook);
  ~HookRunner();  // waits for the request under way, and writes down how far it came

  const Hook& hook() const { return hook_; }

 private:
  struct Hour {
    Delivered delivered;
    std::vector<ChunkKey> stored;  // usually one
    bool is_changed = false;
    std::uint64_t look_again = 0;
  };
  enum class Next { kGoOn, kWait };

  void Loop();
  void Run();
  bool IsOurs() const;
  Status Load();
  Status DeliverNew(std::uint64_t now);
  Status LookBack(std::uint64_t now);
  Status Forget(std::uint64_t oldest);
  Status DoReplays();
  Status RetryPutOff();
  // Delivers what of `range` was not; all of it if `again`. False: it is to stop, or the
  // hook is another node's now.
  StatusOr<bool> DeliverRange(const EpochRange& range, std::string_view why, bool again);
  StatusOr<Next> DeliverSecond(std::uint64_t epoch, const std::vector<ChunkInfo>& chunks,
                               std::string_view why);
  StatusOr<Bytes> BodyOf(const std::vector<ChunkInfo>& chunks);
  Status StoreAnswer(std::uint64_t epoch, std::uint64_t revision, ByteSpan lines);
  Status RemoveAnswer(std::uint64_t epoch);
  bool Knows(std::uint64_t epoch) const;
  Hour* HourOf(std::uint64_t epoch);
  Status Save(bool all);
  bool Pause(Duration time);
  bool IsStopping();

  const NodeContext parts_;
  DefinitionCache* const lines_;
  const Hook hook_;
  ChunkOpener opener_;
  VersionedDocument versions_;
  bool is_loaded_ = false;
  std::map<std::uint64_t, Hour> hours_;  // by their first second
  std::uint64_t end_ = 0;                // all before it is delivered or put off
  std::uint64_t saved_at_ = 0;
  HookBackoff backoff_;
  bool has_recovered_ = false;  // what was put off meanwhile is tried again
  std::mutex mutex_;
  std::condition_variable wake_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace carillon
