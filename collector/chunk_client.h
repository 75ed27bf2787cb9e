#pragma once

#include <string_view>

#include "collector/peer_news.h"
#include "collector/pipeline/chunk_store.h"

namespace carillon {

// What stands in the place of the ring for an agent that sends elsewhere: whoever has taken a chunk
// sees to the rest, so that there is nothing to commit. Nothing else can be asked: UNIMPLEMENTED.
class ChunkClient : public ChunkStore {
 public:
  // When somebody last answered, and whether the last one asked did.
  struct Contact {
    Instant answered{};  // the zero: never
    bool failing = false;
  };
  virtual Contact contact() const = 0;

  void CommitSecond(const Commit& commit, std::function<void(Status)> done) override;
  void Claim(const ClaimOrder& order, Duration timeout,
             std::function<void(StatusOr<std::vector<ClaimVerdict>>)> done) override;
  Status CreateBucket(const std::string& name, const BucketChange& properties) override;

 protected:
  // UNIMPLEMENTED: it needs a dictionary, which only the ring has.
  static Status CheckTaken(const ChunkKey& key, std::string_view value);
  // Logs what is to be said of the peer at `url`, whose last answer was `status`.
  static void Log(PeerNews::Line line, const std::string& url, const Status& status);
};

}  // namespace carillon
