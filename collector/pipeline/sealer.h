#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/time/clock.h"
#include "collector/pipeline/chunk_store.h"
#include "collector/pipeline/seal_bounds.h"

namespace carillon {

struct SealerOptions {
  ChunkStore* store = nullptr;
  const Clock* clock = nullptr;
  std::string dc;
  Duration lateness{0};
  std::uint64_t number = 0;  // identifies this process in its seals (Seal::number)
};

// Tells the cluster which seconds this collector has committed, so that they become complete
// (events.proto, Seal). It announces the collector in a bucket before the first commit there, seals
// all buckets with one commit each second, and signs off when it stops.
//
// A failed seal loses no events, and is retried in the next second.
//
// Threads: any, at once; one of its own. The store outlives it.
class Sealer {
 public:
  // How long Stop waits for the last commit, which tells the cluster that this collector has left.
  static constexpr Duration kGoodbyeTime = std::chrono::seconds(2);

  struct Progress {
    std::int64_t written_ms = 0;   // the argument of SealBounds::Advance
    std::optional<Epoch> waiting;  // likewise
    bool ready = false;            // the requests that an earlier process left are packed
  };
  // The sealer's thread calls `look` once a second, with the last sealed second. `look` returns how
  // far the collector has written and committed its events, which limits the next seal.
  Sealer(SealerOptions options, std::function<Progress(Epoch sealed)> look);
  ~Sealer();  // Stop

  void Start();
  void Stop();

  // These four calls track each request from its arrival until its events are in batches, so that
  // no second is sealed while its events are still on the way. SealBounds describes each call.
  SealBounds::Token Begin();
  void End(SealBounds::Token token);
  void HandleKept(SealBounds::Token token, std::uint64_t number);
  void HandlePacked(std::uint64_t number);

  // Calls ChunkStore::CommitSecond. The first commit to a bucket waits until this collector has
  // sent a seal there, which makes it a live writer of the bucket.
  void Commit(const carillon::Commit& commit, std::function<void(Status)> done);

 private:
  struct Waiting {
    carillon::Commit commit;
    std::function<void(Status)> done;
  };

  void Loop();
  void Announce(const std::string& bucket);
  void Beat();
  void SayGoodbye();
  carillon::Commit SealOf(const std::string& bucket, std::uint64_t marks, Epoch epoch) const;
  std::int64_t NowMs() const;

  const SealerOptions options_;
  const std::function<Progress(Epoch)> look_;

  std::mutex mutex_;  // guards what follows
  std::condition_variable wake_;
  SealBounds bounds_;
  // By bucket: whether a seal has found the bucket removed. The answer may outlive the sealer.
  std::map<std::string, std::shared_ptr<std::atomic<bool>>> announced_;
  std::map<std::string, std::vector<Waiting>> waiting_;  // by bucket, until it is announced
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace carillon
