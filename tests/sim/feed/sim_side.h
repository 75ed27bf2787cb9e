#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "feed/services/copy/side.h"
#include "tests/sim/cluster/cluster_history.h"
#include "tests/sim/feed/sim_store.h"

namespace carillon {

// Ways in which a side can lie, to prove that the checks would notice.
struct SideMutations {
  bool hides_removals = false;  // a removed chunk is just missing
  bool marks_early = false;     // the watermark is ahead of the seals
  bool hides_late = false;      // tokens never change, and there is no change feed
};

// The bucket kSimBucketOfFeed of a simulated cluster, for a copier on a fiber. Nothing is retried.
class SimSide final : public CopySide {
 public:
  // `reach` comes before each request. It takes the link's time, and fails while the link is cut or
  // the copier is dead.
  SimSide(SimStore* store, std::function<Status()> reach, SideMutations mutations = {})
      : store_(store), reach_(std::move(reach)), mutations_(mutations) {}

  // From now on `lines` has the lines that were sent and not acknowledged. It outlives the side.
  void NoteDoubtfulIn(std::set<ChunkKey>* lines) { doubtful_ = lines; }

  const std::string& bucket() const override { return bucket_; }
  StatusOr<BucketProperties> GetProperties() override;
  StatusOr<SideHours> ListHours(const EpochRange& range) override;
  StatusOr<SidePage> ListSeconds(const EpochRange& range, const CopyFilter& filter,
                                 Detail detail) override;
  Status ReadValues(const std::vector<ChunkInfo>& chunks, const TakeValue& take) override;
  StatusOr<BucketChanges> ListChanges(const std::string& cursor) override;
  void StartPut(const ChunkInfo& chunk, SharedBytes value) override;
  std::vector<Status> FinishPuts() override { return std::exchange(puts_, {}); }
  std::vector<Status> CommitAll(const std::vector<Commit>& commits) override;

  // The writers of these worlds use no dictionaries.
  StatusOr<Bytes> ReadDictionary(const ChunkKey& /*key*/) override { return NotFound("none"); }
  StatusOr<std::set<ChunkKey>> ListDictionaries() override { return std::set<ChunkKey>(); }
  Status StoreDictionary(const ChunkKey& /*key*/, const Bytes& /*bytes*/) override {
    return Unimplemented("no dictionaries");
  }

 private:
  const std::string bucket_ = kSimBucketOfFeed;
  SimStore* const store_;
  const std::function<Status()> reach_;
  const SideMutations mutations_;
  std::set<ChunkKey>* doubtful_ = nullptr;
  ChangeCursor cursor_;
  std::vector<Status> puts_;
};

}  // namespace carillon
