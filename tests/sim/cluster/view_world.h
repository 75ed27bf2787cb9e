#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "query/compute.h"
#include "server/feed/view_refresh.h"
#include "server/feed/view_upkeep.h"
#include "server/local/chunk_owners.h"
#include "tests/sim/cluster/cluster_node.h"

namespace carillon {

// A view over the chunks of RemovalWorkload, kept by every node with the machines of the real
// ViewKeeper; only what these want done is done here, by requests to the node itself.
//   I25 in the end the view says what a question over the events says: within seconds while nobody
//       is away, else when all pieces have had their turn.
//   I26 and each piece is kept once.
class ViewWorld {
 public:
  using Nodes = std::vector<std::unique_ptr<ClusterNode>>;
  ViewWorld(ClusterShared* shared, const Nodes* nodes);

  // The first second of which the view has groups: the day before the one that begins the world.
  static constexpr std::uint64_t kFirst = 1'699'833'600;

  void Start();
  // Looks that are under way end by themselves.
  void Stop() { stopped_ = true; }

  // Once all is at rest: asks both questions through some node. wrong() has the answer some time
  // later; nullopt: not yet; empty: all is right.
  void Compare();
  const std::optional<std::string>& wrong() const { return wrong_; }

  std::uint64_t made() const { return made_; }

 private:
  template <typename T>
  using Then = std::function<void(StatusOr<T>)>;
  struct Keeper {  // of one node's life
    explicit Keeper(const ViewMutations& mutations) : upkeep(mutations) {}
    std::uint64_t incarnation = 0;
    ViewUpkeep upkeep;
    std::optional<ChunkOwners> places;
    std::optional<ViewUpkeep::Piece> piece;  // that is being looked at
    std::optional<ViewRefresh> look;
    std::uint64_t began = 0;
  };
  using SharedKeeper = std::shared_ptr<Keeper>;

  void ScheduleTurn(std::size_t number);
  void TakeTurn(ClusterNode* node);
  void HearChanges(ClusterNode* node, Keeper* keeper);
  void GoOn(ClusterNode* node, const SharedKeeper& keeper);
  void CarryOut(ClusterNode* node, const SharedKeeper& keeper, ViewRefresh::Step step);
  // `then`, unless the node's process ended meanwhile.
  template <typename T, typename Handle>
  Then<T> Unless(ClusterNode* node, const SharedKeeper& keeper, Handle handle);

  static void List(ClusterNode* node, const std::string& bucket, const EpochRange& range,
                   Then<SecondsAnswer> then);
  static void ListAll(ClusterNode* node, const std::string& bucket, const EpochRange& range,
                      std::vector<Second> before, Then<std::vector<Second>> then);
  static void Read(ClusterNode* node, const std::string& bucket,
                   const std::vector<ChunkInfo>& chunks, Then<std::vector<Bytes>> then);
  static void StoreChunk(ClusterNode* node, const ViewRefresh::Store& store,
                         std::function<void(const Status&)> then);
  void AddEvents(ClusterNode* node, const std::vector<EpochRange>& ranges, std::size_t next,
                 std::shared_ptr<sql::Partial> to, ListedSeconds listed, Then<ListedSeconds> then);
  void AddKept(ClusterNode* node, const std::vector<ChunkInfo>& kept,
               std::shared_ptr<sql::Partial> to, std::function<void(const Status&)> then);
  void AskView(ClusterNode* node, const EpochRange& range, Then<std::string> then);
  std::string TextOf(const sql::Partial& partial) const;
  std::uint64_t Now() const;

  ClusterShared* const shared_;
  const Nodes* const nodes_;
  const MaintainedView view_;
  std::shared_ptr<const sql::Query> query_;
  std::vector<SharedKeeper> keepers_;  // by the node's number
  std::optional<std::string> wrong_;
  std::string doubled_;  // a piece with two versions
  std::uint64_t made_ = 0;
  bool stopped_ = false;
};

}  // namespace carillon
