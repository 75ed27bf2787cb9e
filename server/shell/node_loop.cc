#include "server/shell/node_loop.h"

#include <algorithm>
#include <charconv>
#include <future>
#include <utility>

#include "base/model/system_buckets.h"
#include "base/process/log.h"
#include "base/process/work.h"
#include "server/node/node.h"
#include "server/node/protocol/candidates.h"
#include "server/node/read/own_chunk.h"
#include "server/shell/claim_writes.h"
#include "server/shell/read_kinds.h"
#include "server/shell/traced_input.h"

namespace carillon {

NodeLoop::NodeLoop(std::unique_ptr<Node> node, StoreThreads* store, NodeClock* clock,
                   SaveRingState save_ring, PeerTransport* peers)
    : store_(store),
      effects_(store->mutable_store()),
      clock_(clock),
      save_ring_(std::move(save_ring)),
      peers_(peers),
      node_(std::move(node)),
      self_(node_->self()),
      state_(node_->shared_state()),
      timer_(StartThread(WorkKind::kUpkeep, "core-timer", [this] { TimerLoop(); })) {
  deputy_.Start(WorkKind::kRequests, "core-deputy", [this] { DeputyLoop(); });
}

NodeLoop::~NodeLoop() {
  Stop(Duration::zero());
  StopTimer();
  deputy_.Stop();
}

void NodeLoop::Start() {
  PostCompletion(StartInput{});
}

void NodeLoop::HandlePeer(PeerSender sender, PeerMessage message,
                          std::function<void(PeerReply)> done) {
  const RequestId request = NewRequest();
  bool refused = false;
  {
    const std::lock_guard lock(queue_mutex_);
    refused = stopping_;
    if (!refused) ++open_requests_;
  }
  if (refused) {
    return done(PeerReply{.status = Unavailable("the node is stopping"), .version = {}});
  }
  Post({.input = PeerRequest{.request = request, .sender = sender, .message = std::move(message)},
        .done = {},
        .receiver = {},
        .peer = std::move(done),
        .request = request});
}

void NodeLoop::HandleGossip(GossipMessage message, std::string address) {
  PostCompletion(GossipReceived{.message = std::move(message), .address = std::move(address)});
}

void NodeLoop::Ask(RequestId request, Input input, std::function<void(Answer)> done,
                   TraceRef trace) {
  if (const auto* put = std::get_if<PutChunkInput>(&input); put != nullptr && check_put_) {
    if (Status status = check_put_(*put); !status.ok()) {
      return done({.request = request, .status = std::move(status), .value = {}, .version = {}});
    }
  }
  {
    const std::lock_guard lock(queue_mutex_);
    if (!stopping_) {
      ++open_requests_;
    } else {
      input = CancelInput{.request = request};
    }
  }
  if (std::holds_alternative<CancelInput>(input)) {
    done(Answer{.request = request,
                .status = Unavailable("the node is stopping"),
                .value = {},
                .version = {}});
    return;
  }
  if (trace != nullptr) LinkToTrace(trace.get(), request, &input);
  Admit({.input = std::move(input),
         .done = std::move(done),
         .receiver = {},
         .peer = {},
         .request = request,
         .trace = std::move(trace)});
}

// Posts a request, unless it is a put of an old second that has to wait.
void NodeLoop::Admit(Posted posted) {
  constexpr std::size_t kOverheadOfPut = 4096;  // limits the number of small ones
  const auto* put = std::get_if<PutChunkInput>(&posted.input);
  if (put == nullptr || IsSystemBucket(put->bucket)) return Post(std::move(posted));
  const bool is_live = !IsBulk(KindOfKey(put->bucket, put->key));
  const std::size_t bytes = put->value.size() + kOverheadOfPut;
  const Instant now = clock_->Now();
  std::unique_lock lock(backfill_mutex_);
  if (is_live) backfill_.NoteLivePut(now);
  if (is_live || !backfill_.IsNeeded(now)) {
    lock.unlock();
    return Post(std::move(posted));
  }
  posted.done = [this, bytes, done = std::move(posted.done)](Answer answer) {
    std::unique_lock finishing(backfill_mutex_);
    std::vector<Posted> next = backfill_.Finish(bytes, clock_->Now());
    finishing.unlock();
    for (Posted& one : next) Post(std::move(one));
    done(std::move(answer));
  };
  std::vector<Posted> released = backfill_.Add(std::move(posted), bytes, now);
  lock.unlock();
  for (Posted& one : released) Post(std::move(one));
}

void NodeLoop::Open(RequestId request, Input input, std::shared_ptr<StreamReceiver> receiver,
                    TraceRef trace) {
  if (trace != nullptr) LinkToTrace(trace.get(), request, &input);
  const auto* get = std::get_if<GetChunksInput>(&input);
  if (auto item = get == nullptr ? std::nullopt : ReadDirectly(*get)) {
    if (trace != nullptr) trace->AddBytesOut(item->value.size());
    receiver->OnItem(*std::move(item));
    return receiver->OnEnd(OkStatus());
  }
  bool refused = false;
  {
    const std::lock_guard lock(queue_mutex_);
    refused = stopping_;
    if (!refused) ++open_requests_;
  }
  if (refused) return receiver->OnEnd(Unavailable("the node is stopping"));
  Post({.input = std::move(input),
        .done = {},
        .receiver = std::move(receiver),
        .peer = {},
        .request = request,
        .trace = std::move(trace)});
}

void NodeLoop::GetOne(GetChunksInput get, std::shared_ptr<StreamReceiver> receiver,
                      TraceRef trace) {
  const WorkKind kind = KindOfKey(get.bucket, get.keys.front());
  auto open = [this, get = std::move(get), receiver = std::move(receiver),
               trace = std::move(trace)]() mutable {
    const RequestId request = get.request;
    Open(request, std::move(get), std::move(receiver), std::move(trace));
  };
  const auto reads_directly = [this] {
    const Instant now = clock_->Now();
    const std::lock_guard lock(published_mutex_);
    return now < direct_reads_until_;
  };
  // Otherwise Open only posts the get, which must not wait behind reads that hang.
  if (!IsBulk(kind) || !reads_directly()) return open();
  store_->Read(std::move(open), kind);
}

WorkKind NodeLoop::KindOfKey(std::string_view bucket, std::string_view key) const {
  std::uint64_t epoch = 0;
  (void)std::from_chars(key.data(), key.data() + key.size(), epoch);  // the node checks the key
  return KindOfGet(bucket, Epoch(epoch), WallSeconds(clock_->WallNow()));
}

WorkKind NodeLoop::KindOf(const ReadChunk& effect) const {
  return KindOfGet(effect.bucket, effect.chunk.key.epoch, WallSeconds(clock_->WallNow()));
}

WorkKind NodeLoop::KindOf(const ScanSeconds& effect) const {
  return KindOfList(effect.bucket, effect.range, WallSeconds(clock_->WallNow()));
}

// nullopt: the node has to decide.
std::optional<StreamItem> NodeLoop::ReadDirectly(const GetChunksInput& get) const {
  if (get.keys.size() != 1 || get.listed_crcs.size() > 1 || get.credit == 0 || stopping_) {
    return std::nullopt;
  }
  const Instant now = clock_->Now();
  SharedState state;
  {
    const std::lock_guard lock(published_mutex_);
    if (now >= direct_reads_until_) return std::nullopt;
    state = state_;
  }
  std::optional<ChunkPlace> place = FindOwnChunk(*state, self_, get.bucket, get.keys[0]);
  if (!place) return std::nullopt;
  std::optional<StoredChunk> chunk = store_->store().ReadChunkAtOnce(
      {.partition = place->partition, .bucket = get.bucket, .key = place->key});
  const bool is_listed = !get.listed_crcs.empty();
  if (!chunk || chunk->value.size() == 0 || (is_listed && chunk->value_crc != get.listed_crcs[0])) {
    return std::nullopt;
  }
  NoteRead(*state, get.bucket, *place);
  StreamItem item;
  item.request = get.request;
  item.key = get.keys[0];
  if (is_listed) item.info.value_crc = chunk->value_crc;
  item.value = std::move(chunk->value);
  item.value_crc = chunk->value_crc;
  return item;
}

bool NodeLoop::IsPrimary(const ClusterState& state, PartitionId partition) const {
  if (partition.value() >= state.placement.size()) return true;  // unknown: during a split
  const std::vector<MemberIndex> first = ReadHomesOf(state.placement[partition.value()], 1);
  return first.empty() || first.front() == state.IndexOf(self_);
}

void NodeLoop::NoteRead(const ClusterState& state, const std::string& bucket,
                        const ChunkPlace& chunk) const {
  const bool is_old = IsBulk(KindOfGet(bucket, chunk.key.epoch, WallSeconds(clock_->WallNow())));
  if (is_old || IsPrimary(state, chunk.partition)) return;
  const std::scoped_lock lock(copies_mutex_);
  copies_.NoteRead(bucket);
}

void NodeLoop::AddCredit(RequestId request, std::uint32_t items) {
  PostCompletion(CreditInput{.request = request, .items = items});
}

void NodeLoop::Cancel(RequestId request) {
  {
    const std::lock_guard lock(queue_mutex_);
    cancelled_.insert(request.value());
  }
  PostCompletion(CancelInput{.request = request});
}

void NodeLoop::Post(Posted posted) {
  std::unique_lock lock(queue_mutex_);
  queue_.push_back(std::move(posted));
  if (running_) return;  // whoever runs the node takes it
  if (IsBulkThread()) {
    lock.unlock();
    deputy_.Post([this] { Run(); });
    return;
  }
  if (!FlushScope::Defer(run_later_)) Run(&lock);
}

void NodeLoop::Run() {
  std::unique_lock lock(queue_mutex_);
  Run(&lock);
}

// Requires: the lock is held. No input is left behind: each thread that lets go of the node looks
// at the queue again before it returns.
void NodeLoop::Run(std::unique_lock<std::mutex>* lock) {
  ++runners_;
  while (!running_ && !queue_.empty()) {
    running_ = true;
    batch_.swap(queue_);
    lock->unlock();
    std::vector<ReadChunk> reads;
    {
      const FlushScope together;  // what they send to other nodes
      const FlushHold until_let_go;
      StepBatch();
      reads.swap(reads_);
      const std::lock_guard let_go(queue_mutex_);
      running_ = false;
    }
    std::vector<ReadDone> read = ReadAtOnce(std::move(reads));
    lock->lock();
    for (ReadDone& done : read) {
      queue_.push_back(
          {.input = std::move(done), .done = {}, .receiver = {}, .peer = {}, .request = {}});
    }
  }
  if (--runners_ == 0 && open_requests_ == 0) idle_.notify_all();
}

// Requires: this thread runs the node.
void NodeLoop::StepBatch() {
  std::optional<Instant> deadline;
  for (Posted& posted : batch_) {
    if (posted.done) {
      askers_[posted.request.value()] = {std::move(posted.done), std::move(posted.trace)};
    } else if (posted.receiver) {
      receivers_[posted.request.value()] = {std::move(posted.receiver), std::move(posted.trace)};
    }
    if (posted.peer) peer_askers_[posted.request.value()] = std::move(posted.peer);
    if (const auto* cancel = std::get_if<CancelInput>(&posted.input)) Forget(cancel->request);
    const bool is_get = std::holds_alternative<GetChunksInput>(posted.input);
    const bool may_end_serving = std::holds_alternative<TickInput>(posted.input) ||
                                 std::holds_alternative<GossipReceived>(posted.input);
    {
      const std::lock_guard lock(node_mutex_);
      node_->Step(clock_->Read(), std::move(posted.input), &step_effects_);
      deadline = node_->Deadline();
      Publish(is_get, may_end_serving);
    }
    for (Effect& effect : step_effects_) {
      std::visit([this](auto&& one) { Perform(std::move(one)); }, std::move(effect));
    }
    step_effects_.clear();
  }
  batch_.clear();
  StatTogether();
  ArmTimer(deadline);
}

// Waking a thread costs more than the lookup of a small commit.
void NodeLoop::StatTogether() {
  if (stats_.empty()) return;
  store_->Read([this, stats = std::exchange(stats_, {})] {
    const FlushScope together;
    for (const StatChunks& effect : stats) PostCompletion(effects_.Do(effect));
  });
}

// Shows other threads the outcome of a step, before any of its effects is carried out.
void NodeLoop::Publish(bool is_get, bool may_end_serving) {
  const bool ends = may_end_serving || node_->shared_state().state != state_.state;
  const auto is_read = [](const Effect& one) { return std::holds_alternative<ReadChunk>(one); };
  const bool serves = is_get && std::ranges::any_of(step_effects_, is_read);
  if (!ends && !serves) return;
  const Instant until = ends ? Instant() : clock_->Now() + kDirectReadsFor;
  const std::lock_guard lock(published_mutex_);
  state_ = node_->shared_state();
  direct_reads_until_ = until;
}

void NodeLoop::ArmTimer(std::optional<Instant> deadline) {
  bool sooner = false;
  {
    const std::lock_guard lock(timer_mutex_);
    sooner = deadline && (!tick_at_ || *deadline < *tick_at_);
    if (sooner) tick_at_ = deadline;
  }
  if (sooner) timer_wake_.notify_one();
}

void NodeLoop::DeputyLoop() {
  while (const auto delegated = deputy_.Wait()) {
    for (const std::function<void()>& work : *delegated) work();
  }
}

void NodeLoop::TimerLoop() {
  std::unique_lock lock(timer_mutex_);
  while (!timer_stop_) {
    const Duration left = tick_at_ ? *tick_at_ - clock_->Now() : std::chrono::hours(1);
    if (left > Duration::zero()) {
      timer_wake_.wait_for(lock, left);
      continue;
    }
    tick_at_.reset();
    lock.unlock();
    PostCompletion(TickInput{});
    lock.lock();
  }
}

void NodeLoop::StopTimer() {
  {
    const std::lock_guard lock(timer_mutex_);
    timer_stop_ = true;
  }
  timer_wake_.notify_one();
  if (timer_.joinable()) timer_.join();
}

void NodeLoop::Forget(RequestId stream) {
  const std::size_t open = receivers_.erase(stream.value());
  const std::lock_guard lock(queue_mutex_);
  open_requests_ -= open;
  cancelled_.erase(stream.value());
}

bool NodeLoop::IsCancelled(RequestId stream) {
  const std::lock_guard lock(queue_mutex_);
  return cancelled_.contains(stream.value());
}

void NodeLoop::Perform(StoreChunk effect) {
  constexpr std::size_t kLargeChunkBytes = 16 << 10;
  // Without a sync, a write must not wait for the disk.
  const bool may_bypass_cache =
      effect.value.size() > kLargeChunkBytes && effect.sync == SyncMode::kAlways;
  bool is_unread = false;
  if (may_bypass_cache && !IsPrimary(*state_, effect.place.partition)) {
    const std::scoped_lock lock(copies_mutex_);
    is_unread = copies_.NoteWrite(effect.bucket, clock_->Now());
  }
  const OperationId operation = effect.operation;
  WriteRequest request = ToWrite(std::move(effect));
  request.is_unread = is_unread;
  Write(operation, std::move(request));
}

void NodeLoop::Perform(StoreCommit effect) {
  const OperationId operation = effect.operation;
  Write(operation, ToWrite(std::move(effect)));
}

void NodeLoop::Write(OperationId operation, WriteRequest request) {
  store_->Write(std::move(request), [this, operation](WriteOutcome outcome) {
    PostCompletion(ToDone(operation, std::move(outcome)));
  });
}

void NodeLoop::Perform(StoreClaims effect) {
  struct Together {
    std::mutex mutex;
    std::size_t left = 0;
    ClaimsDone done;
  };
  const auto disk_at = [this](std::uint16_t position) { return store_->store().DiskAt(position); };
  ClaimWrites split = SplitClaims(std::move(effect.claims), disk_at);
  const auto together = std::make_shared<Together>();
  together->left = split.writes.size();
  together->done = {.operation = effect.operation, .status = OkStatus(), .others = {}};
  for (ClaimWrites::One& one : split.writes) {
    const auto ended = [this, together, places = std::move(one.places)](WriteOutcome outcome) {
      {
        const std::lock_guard lock(together->mutex);
        AddOutcome(places, outcome, &together->done);
        if (--together->left > 0) return;
      }
      SortOthers(&together->done);
      PostCompletion(std::move(together->done));
    };
    store_->Write(std::move(one.request), ended);
  }
}

// What is in memory is read by this thread while there are few of them: to wake a thread for it
// would cost more. Of many, the read threads take a share.
void NodeLoop::Perform(ReadChunk effect) {
  NoteRead(*state_, effect.bucket, effect.chunk);
  if (reads_.size() == kMaxReadsAtOnce) return Read(std::move(effect));
  reads_.push_back(std::move(effect));
}

// Returns the chunks that are in memory, and leaves the others to the read threads.
std::vector<ReadDone> NodeLoop::ReadAtOnce(std::vector<ReadChunk> reads) {
  std::vector<ReadDone> read;
  for (ReadChunk& effect : reads) {
    auto chunk = store_->store().ReadChunkAtOnce(
        {.partition = effect.chunk.partition, .bucket = effect.bucket, .key = effect.chunk.key});
    if (!chunk) {
      Read(std::move(effect));
      continue;
    }
    read.push_back({.operation = effect.operation,
                    .status = OkStatus(),
                    .value = std::move(chunk->value),
                    .value_crc = chunk->value_crc});
  }
  return read;
}

void NodeLoop::Perform(DropPartition effect) {
  const OperationId operation = effect.operation;
  const auto work = [this, effect = std::move(effect)] { PostCompletion(effects_.Do(effect)); };
  if (store_->Exclusive(store_->store().DiskOf(effect.partition), work)) return;
  PostCompletion(DropDone{
      .operation = operation, .status = Unavailable("the node is stopping"), .dropped = false});
}

void NodeLoop::Perform(SaveRing effect) {
  store_->Read([this, effect = std::move(effect)] {
    PostCompletion(SavedDone{.operation = effect.operation, .status = save_ring_(effect.what)});
  });
}

void NodeLoop::Perform(AskPeer effect) {
  const OperationId operation = effect.operation;
  const auto done = [this, operation](PeerReply reply) {
    PostCompletion(PeerReplied{.operation = operation, .reply = std::move(reply)});
  };
  if (peers_ == nullptr || effect.address.empty()) {
    return done(PeerReply{.status = Unavailable("node {} cannot be reached", effect.to.value()),
                          .version = {}});
  }
  peers_->Ask(std::move(effect), done);
}

void NodeLoop::Perform(AnswerPeer effect) {
  const auto asker = peer_askers_.find(effect.request.value());
  if (asker == peer_askers_.end()) return;
  const std::function<void(PeerReply)> done = std::move(asker->second);
  peer_askers_.erase(asker);
  done(std::move(effect.reply));
  const std::lock_guard lock(queue_mutex_);
  --open_requests_;
}

void NodeLoop::Perform(SendGossip effect) {
  if (peers_ != nullptr) peers_->Send(std::move(effect));
}

void NodeLoop::Perform(SetClock effect) {
  clock_->Set(effect);
}

void NodeLoop::Perform(Alarm effect) {
  LogError("{}", effect.text);
}

void NodeLoop::Perform(SuspectLoss effect) {
  constexpr std::size_t kMost = 64;
  const std::scoped_lock lock(suspected_mutex_);
  if (suspected_losses_.size() < kMost) {
    suspected_losses_.emplace(std::move(effect.bucket), effect.second);
  }
}

std::set<std::pair<std::string, Epoch>> NodeLoop::TakeSuspectedLosses() {
  const std::scoped_lock lock(suspected_mutex_);
  return std::exchange(suspected_losses_, {});
}

void NodeLoop::Perform(MergeChunk effect) {
  constexpr std::size_t kMaxChunks = 10'000;
  const std::scoped_lock lock(suspected_mutex_);
  if (chunks_to_merge_.size() < kMaxChunks) chunks_to_merge_.push_back(std::move(effect));
}

std::vector<MergeChunk> NodeLoop::TakeChunksToMerge() {
  const std::scoped_lock lock(suspected_mutex_);
  return std::exchange(chunks_to_merge_, {});
}

void NodeLoop::Perform(Answer effect) {
  const auto asker = askers_.find(effect.request.value());
  if (asker == askers_.end()) return;
  const Asker answered = std::move(asker->second);
  askers_.erase(asker);
  answered.done(std::move(effect));
  const std::lock_guard lock(queue_mutex_);
  --open_requests_;
}

void NodeLoop::Perform(StreamItem effect) {
  const auto receiver = receivers_.find(effect.request.value());
  if (receiver == receivers_.end() || IsCancelled(effect.request)) return;
  const Reader& reader = receiver->second;
  if (reader.trace != nullptr) reader.trace->AddBytesOut(effect.value.size());
  reader.receiver->OnItem(std::move(effect));
}

void NodeLoop::Perform(StreamEnd effect) {
  const auto found = receivers_.find(effect.request.value());
  if (found == receivers_.end() || IsCancelled(effect.request)) return;
  const Reader reader = std::move(found->second);
  receivers_.erase(found);
  reader.receiver->OnEnd(std::move(effect.status));
  const std::lock_guard lock(queue_mutex_);
  --open_requests_;
}

SharedState NodeLoop::state() const {
  const std::lock_guard lock(published_mutex_);
  return state_;
}

NodeCounters NodeLoop::counters() const {
  const std::lock_guard lock(node_mutex_);
  return node_->counters();
}

std::vector<Transfer> NodeLoop::transfers() const {
  const std::lock_guard lock(node_mutex_);
  return node_->transfers();
}

void NodeLoop::Look(const std::function<void(const Node&)>& look) const {
  if (IsBulkThread()) {
    const auto task = std::make_shared<std::packaged_task<void()>>([&] { Look(look); });
    const std::future<void> done = task->get_future();
    deputy_.Post([task] { (*task)(); });
    return done.wait();
  }
  const std::lock_guard lock(node_mutex_);
  look(*node_);
}

std::vector<std::pair<std::string, Epoch>> NodeLoop::WatermarksOf(const std::string& bucket) const {
  const std::lock_guard lock(node_mutex_);
  return node_->WatermarksOf(bucket);
}

void NodeLoop::Stop(Duration grace) {
  std::unique_lock lock(queue_mutex_);
  stopping_ = true;
  idle_.wait_for(lock, grace,
                 [this] { return open_requests_ == 0 && queue_.empty() && runners_ == 0; });
}

}  // namespace carillon
