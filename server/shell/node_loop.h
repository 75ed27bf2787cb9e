#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <unordered_map>
#include <unordered_set>
#include <variant>
#include <vector>

#include "base/process/flush_scope.h"
#include "base/process/mailbox_thread.h"
#include "base/time/clock.h"
#include "server/access/request_trace.h"
#include "server/node/protocol/effects.h"
#include "server/node/protocol/input.h"
#include "server/shell/backfill_gate.h"
#include "server/shell/node_clock.h"
#include "server/shell/peer_sink.h"
#include "server/shell/peer_transport.h"
#include "server/shell/secondary_copies.h"
#include "server/shell/store_effects.h"
#include "server/shell/store_threads.h"

namespace carillon {

class Node;
struct NodeCounters;
struct Transfer;

// Takes the items of a stream. Calls come one at a time, in order, from any thread, and must not
// block; OnEnd is the last.
class StreamReceiver {
 public:
  virtual ~StreamReceiver() = default;
  virtual void OnItem(StreamItem item) = 0;
  virtual void OnEnd(Status status) = 0;
};

// Makes a part of what is known of the ring durable. Runs on a store thread.
using SaveRingState =
    std::function<Status(const std::variant<AcceptorState, SharedState, Dispute>&)>;

// Runs the node: queues inputs, lets one thread at a time step it, and carries its effects out in
// their order. Whoever posts while nobody runs the node runs it, until the queue is empty; one
// thread more posts a tick when the node's deadline comes. Decides nothing.
//
// A thread within a FlushScope runs the node when its scope ends. So the writes of one request, the
// frames of one read, or the outcomes of one sync stay one batch up to the next disk or socket.
//
// A bulk thread (base/process/work.h) could lose the CPU while all others wait for the node. So a
// live thread, the deputy, runs the node for it, and also its calls of Look.
//
// Work that costs by the byte is done outside that turn. After each batch of inputs the thread lets
// go of the node, and only then writes the frames that the batch has queued and reads the chunks
// that it wants. Other threads step the node meanwhile.
//
// A get of one chunk may pass the node by. The calling thread reads the chunk itself if
//
//   * the node has served a get from its own store within kDirectReadsFor, and has seen no tick,
//     gossip, or new cluster state since (with these it learns that it must hold requests back);
//   * the node would look in its own store first (FindOwnChunk); and
//   * the chunk is in memory, intact, not removed, and as its manifest lists it.
//
// All other gets go to the node, which asks other replicas and repairs.
//
// Threads: any, at once.
class NodeLoop final : public PeerSink {
 public:
  static constexpr Duration kDirectReadsFor = std::chrono::milliseconds(100);

  // All outlive the loop; `peers` may be null: then other nodes cannot be reached.
  NodeLoop(std::unique_ptr<Node> node, StoreThreads* store, NodeClock* clock,
           SaveRingState save_ring, PeerTransport* peers);
  ~NodeLoop() override;  // Stop

  // Begins to gossip and to look after the ring. Call once, when the other nodes can reach this
  // one.
  void Start();

  // A put for which `check` returns an error gets that error. `check` runs on any thread, and must
  // not block. Requires: no request was made yet.
  void SetPutCheck(std::function<Status(const PutChunkInput&)> check) {
    check_put_ = std::move(check);
  }

  // From other nodes.
  void HandlePeer(PeerSender sender, PeerMessage message,
                  std::function<void(PeerReply)> done) override;
  void HandleGossip(GossipMessage message, std::string address) override;
  // Takes the reports of the DiskWatchdog.
  void HandleDiskStall(Duration waited) { PostCompletion(DiskStallInput{.waited = waited}); }
  void HandleWriterAttempt(WriterAttemptInput attempt) { PostCompletion(std::move(attempt)); }

  // Every request begins with an id of its own, to be set in its input.
  RequestId NewRequest() { return NewRequests(1); }
  // The first of `count` ids in a row.
  RequestId NewRequests(std::uint64_t count) { return RequestId(next_request_.fetch_add(count)); }

  // Is told what a request is about, and lives until it is answered; null: nobody wants to know.
  using TraceRef = std::shared_ptr<RequestTrace>;

  // A request with one answer. `done` is called exactly once, from any thread, must not block;
  // after Stop with UNAVAILABLE.
  void Ask(RequestId request, Input input, std::function<void(Answer)> done, TraceRef trace = {});

  // A request answered by a stream. The node sends nothing before AddCredit, and then as many items
  // as there is credit; OnEnd is called exactly once, unless the stream is cancelled.
  void Open(RequestId request, Input input, std::shared_ptr<StreamReceiver> receiver,
            TraceRef trace = {});
  // As Open, for a get of one chunk that has its credit and is never cancelled. A chunk of history
  // is read and handed to `receiver` by a bulk thread.
  void GetOne(GetChunksInput get, std::shared_ptr<StreamReceiver> receiver, TraceRef trace);
  void AddCredit(RequestId request, std::uint32_t items);
  // Of a stream: its receiver hears nothing more once this returns and a call under way has ended.
  void Cancel(RequestId request);

  // Does not wait for a step of the node.
  SharedState state() const;
  NodeCounters counters() const;
  std::vector<Transfer> transfers() const;
  // The buckets and seconds of the SuspectLoss effects since the last call; at most 64.
  std::set<std::pair<std::string, Epoch>> TakeSuspectedLosses();
  // The MergeChunk effects since the last call; at most 10,000.
  std::vector<MergeChunk> TakeChunksToMerge();
  // Runs `look` on the node, which does not change meanwhile. It must be quick.
  void Look(const std::function<void(const Node&)>& look) const;
  std::vector<std::pair<std::string, Epoch>> WatermarksOf(const std::string& bucket) const;

  // Takes no new requests, and returns when those under way are answered or `grace` has passed.
  void Stop(Duration grace);

 private:
  static constexpr std::size_t kMaxReadsAtOnce = 4;

  struct Posted {
    Input input;
    std::function<void(Answer)> done;
    std::shared_ptr<StreamReceiver> receiver;
    std::function<void(PeerReply)> peer;
    RequestId request;
    TraceRef trace = {};
  };
  struct Asker {
    std::function<void(Answer)> done;
    TraceRef trace;
  };
  struct Reader {
    std::shared_ptr<StreamReceiver> receiver;
    TraceRef trace;
  };
  void Admit(Posted posted);
  void Post(Posted posted);
  void PostCompletion(Input input) {
    Post({.input = std::move(input), .done = {}, .receiver = {}, .peer = {}, .request = {}});
  }
  void Run();
  void Run(std::unique_lock<std::mutex>* lock);
  void StepBatch();
  void Publish(bool is_get, bool may_end_serving);
  std::vector<ReadDone> ReadAtOnce(std::vector<ReadChunk> reads);
  std::optional<StreamItem> ReadDirectly(const GetChunksInput& get) const;
  bool IsPrimary(const ClusterState& state, PartitionId partition) const;
  void NoteRead(const ClusterState& state, const std::string& bucket,
                const ChunkPlace& chunk) const;
  void StatTogether();
  void ArmTimer(std::optional<Instant> deadline);
  void DeputyLoop();
  void TimerLoop();
  void StopTimer();
  void Forget(RequestId stream);
  bool IsCancelled(RequestId stream);
  void Perform(StoreChunk effect);
  void Perform(StoreCommit effect);
  void Perform(StoreClaims effect);
  void Perform(ReadChunk effect);
  void Perform(StatChunks effect) { stats_.push_back(std::move(effect)); }
  void Perform(DropPartition effect);
  template <typename Effect>
  requires requires(const StoreEffects& store, const Effect& effect) { store.Do(effect); }
  void Perform(Effect effect) { Read(std::move(effect)); }
  void Perform(SaveRing effect);
  void Perform(AskPeer effect);
  void Perform(AnswerPeer effect);
  void Perform(SendGossip effect);
  void Perform(SetClock effect);
  void Perform(Alarm effect);
  void Perform(SuspectLoss effect);
  void Perform(MergeChunk effect);
  void Perform(Answer effect);
  void Perform(StreamItem effect);
  void Perform(StreamEnd effect);
  void Write(OperationId operation, WriteRequest request);
  template <typename Effect>
  void Read(Effect effect) {  // on a read thread
    const WorkKind kind = KindOf(effect);
    store_->Read([this, effect = std::move(effect)] { PostCompletion(effects_.Do(effect)); }, kind);
  }
  WorkKind KindOfKey(std::string_view bucket, std::string_view key) const;
  WorkKind KindOf(const ReadChunk& effect) const;
  WorkKind KindOf(const ScanSeconds& effect) const;
  WorkKind KindOf(const ListHourDigests& /*effect*/) const { return WorkKind::kLists; }
  WorkKind KindOf(const RenumberStore& /*effect*/) const { return WorkKind::kUpkeep; }
  template <typename Effect>
  WorkKind KindOf(const Effect& /*effect*/) const {
    return WorkKind::kRepair;
  }

  StoreThreads* store_;
  const StoreEffects effects_;
  NodeClock* const clock_;
  const SaveRingState save_ring_;
  PeerTransport* const peers_;
  std::atomic<std::uint64_t> next_request_{1};
  std::function<Status(const PutChunkInput&)> check_put_;
  const std::shared_ptr<Flushable> run_later_ = FlushableOf([this] { Run(); });

  std::mutex backfill_mutex_;
  BackfillGate<Posted> backfill_;

  mutable std::mutex copies_mutex_;
  mutable SecondaryCopies copies_;

  std::mutex queue_mutex_;
  std::condition_variable idle_;
  std::vector<Posted> queue_;
  bool running_ = false;     // somebody runs the node
  std::size_t runners_ = 0;  // threads in Run: that one, and those that have let go of the node
  std::atomic<bool> stopping_{false};  // set under the lock
  std::size_t open_requests_ = 0;
  std::unordered_set<std::uint64_t> cancelled_;  // streams whose CancelInput is in the queue

  mutable std::mutex node_mutex_;  // of node_, for those who look at it
  std::unique_ptr<Node> node_;
  const NodeId self_;
  // Written only by whoever runs the node. Taken after node_mutex_.
  mutable std::mutex published_mutex_;
  SharedState state_;
  Instant direct_reads_until_;
  // Touched only by whoever runs the node.
  std::vector<Posted> batch_;
  Effects step_effects_;
  std::vector<ReadChunk> reads_;   // of the batch, for this thread once it has let go of the node
  std::vector<StatChunks> stats_;  // of the batch, for one read thread
  std::unordered_map<std::uint64_t, Asker> askers_;
  std::unordered_map<std::uint64_t, Reader> receivers_;
  std::unordered_map<std::uint64_t, std::function<void(PeerReply)>> peer_askers_;

  mutable MailboxThread<std::function<void()>> deputy_;
  std::mutex timer_mutex_;
  std::condition_variable timer_wake_;
  std::optional<Instant> tick_at_;
  bool timer_stop_ = false;
  std::thread timer_;

  std::mutex suspected_mutex_;
  std::set<std::pair<std::string, Epoch>> suspected_losses_;
  std::vector<MergeChunk> chunks_to_merge_;
};

}  // namespace carillon
