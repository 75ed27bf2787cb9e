#include "tests/sim/cluster/logger_scenario.h"

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <utility>

#include "server/ingest/blob.h"
#include "server/ingest/node_calls.h"
#include "tests/sim/cluster/cluster_world.h"
#include "tests/sim/support/quiet_log.h"

namespace carillon {
namespace {

constexpr char kLoggedBucket[] = "logged";

ClusterSettings SettingsOfLoggers(std::uint64_t seed) {
  const bool has_storm = seed % 2 == 1;
  return {.removals_per_second = 1,  // only for a level that has removals
          .fault_every_ms = has_storm ? 1500U : 0U,
          .admin_every_ms = seed % 4 == 3 ? 3000U : 0U,
          .crashes = has_storm,
          .cuts = has_storm,
          .slow_disks = has_storm,
          .all_sizes = true};
}

class LoggerWorld {
 public:
  LoggerWorld(std::uint64_t seed, const SimOptions& options)
      : world_(seed, SettingsOfLoggers(seed), {}, options.verbose),
        shared_(world_.shared()),
        n_val_(3 - static_cast<std::uint32_t>(seed / 4 % 3)),
        puts_at_once_(options.mutation == "puts_at_once") {}

  SimResult Run() {
    shared_->storm = false;
    RunFor(kSecond);
    Ask(CreateBucketInput{.name = kLoggedBucket, .properties = {.n_val = n_val_}});
    RunFor(5 * kSecond);
    shared_->storm = true;
    world_.StartFaults();
    ClusterNode* const victim = shared_->settings.crashes ? nullptr : AnyNode();
    for (std::uint64_t round = 0; round < kRounds; ++round) {
      BeginRound(round);
      if (victim != nullptr && round == kRounds / 4) {
        shared_->events.After(shared_->random.Below(10 * kMillisecond),
                              [victim] { victim->Crash(); });
      }
      RunFor(400 * kMillisecond);
    }
    if (victim != nullptr) {
      // With fewer replicas, a shared or deleted key may need the dead node.
      AwaitBlobs("while one node is down", [this](const Blob& blob) {
        return n_val_ == 3 || (blob.has_own_key && !blob.is_deleted);
      });
    }
    world_.StopFaults();
    if (victim != nullptr && !victim->is_up()) victim->Start();
    AwaitBlobs("after all faults", [](const Blob&) { return true; });
    RunFor(60 * kSecond);  // for what failed attempts have left
    for (int tries = 0; tries < 20 && !is_checked_; ++tries) {
      Ask(ListSecondsInput{.bucket = kLoggedBucket, .range = kEveryEpoch},
          [this](const Answer& answer) { Check(answer); });
      RunFor(5 * kSecond);
    }
    if (!is_checked_) shared_->Complain("no list is complete");
    return {.trace_hash = shared_->trace,
            .violations = shared_->violations,
            .counts = {{"blobs", blobs_.size()},
                       {"conflicts", conflicts_},
                       {"repeats of deleted blobs", deleted_repeats_}}};
  }

 private:
  static constexpr std::uint64_t kRounds = 40;
  struct Blob {
    ChunkToWrite chunk;
    bool has_own_key = false;
    bool is_acknowledged = false;  // its logger may not have heard that
    bool is_deleted = false;
    bool is_finished = false;
  };
  struct Attempt {
    Blob* blob;
    ClusterNode* node;
    ChunkWrites write;
  };

  void RunFor(std::uint64_t time) {
    const std::uint64_t until = shared_->events.now() + time;
    while (shared_->violations.empty() && shared_->events.RunNext(until)) {
    }
  }

  ClusterNode* AnyNode() {
    return (*world_.nodes())[shared_->random.Below(world_.nodes()->size())].get();
  }

  template <typename Request>
  void Ask(
      Request input, ClusterNode::AnswerDone done = [](const Answer&) {}) {
    ClusterNode* const node = AnyNode();
    const RequestId request = input.request = node->NewRequest();
    node->Ask(request, std::move(input), std::move(done));
  }

  void BeginRound(std::uint64_t round) {
    // Loggers have copied one large number. By now all nodes know that the victim is down.
    const bool shares_large = !shared_->settings.crashes && n_val_ == 3 && round + 5 >= kRounds;
    const std::uint64_t shared_number = shares_large ? std::uint64_t{1} << 32 : 0;
    for (int logger = 0; logger < 4; ++logger) {
      const ChunkKey key{.epoch = Epoch(MachineClock::kWallBegin.count() + round),
                         .dc = "1",
                         .cell = "c",
                         .type = "WEB",
                         .number = logger == 0 ? std::uint64_t{1} << 40 : shared_number};
      const Bytes lines = fmt::format("{{\"n\":{}}}\n", blobs_.size());
      blobs_.push_back({.chunk = *ChunkOfBlob(key, lines, {}, 1000), .has_own_key = logger == 0});
      SendWithin(shared_->random.OneIn(4) ? 3 * kSecond : 2 * kMillisecond, &blobs_.back());
    }
  }

  void SendWithin(std::uint64_t time, Blob* blob) {
    shared_->events.After(shared_->random.Below(time), [this, blob] {
      Call(std::make_shared<Attempt>(
          Attempt{.blob = blob,
                  .node = AnyNode(),
                  .write = ChunkWrites({.bucket = kLoggedBucket,
                                        .chunks = {blob->chunk},
                                        .keys = ChunkWrites::Keys::kFixed})}));
    });
  }

  void Call(const std::shared_ptr<Attempt>& attempt) {
    std::vector<ChunkWrites::Call> calls = attempt->write.NextRound();
    if (calls.empty()) return HandleStored(*attempt);
    const RequestId request = attempt->node->NewRequest();
    Input call =
        InputOfCall(std::move(calls.front()), kLoggedBucket, PutTurns::kIfTieLasts, request);
    auto* const put = std::get_if<PutChunkInput>(&call);
    if (put != nullptr && puts_at_once_) put->turns = PutTurns::kNever;
    if (!std::holds_alternative<GetChunksInput>(call)) {
      return attempt->node->Ask(request, std::move(call), [this, attempt](const Answer& answer) {
        Handle(attempt, ResultOfAnswer(answer));
      });
    }
    const auto got = std::make_shared<StreamItem>();
    attempt->node->Open(
        request, std::move(call),
        {.on_item = [got](const StreamItem& item) { *got = item; },
         .on_end =
             [this, attempt, got](const Status& end) {
               Handle(attempt, {.status = end.ok() ? got->status : end, .value = got->value});
             }});
  }

  void Handle(const std::shared_ptr<Attempt>& attempt, const ChunkWrites::Result& result) {
    Blob* const blob = attempt->blob;
    ChunkInfo& info = blob->chunk.info;
    const StatusOr<Duration> pause = attempt->write.Handle({result}, shared_->random.OneIn(2));
    shared_->Tell("BLOB {} {:08x} through {}: {}", ToString(info.key), info.value_crc,
                  attempt->node->number(), ToString(result.status));
    if (pause.ok())
      return shared_->events.After(*pause / std::chrono::microseconds(1),
                                   [this, attempt] { Call(attempt); });
    if (pause.status().code() != StatusCode::kAlreadyExists) return SendWithin(2 * kSecond, blob);
    if (blob->is_acknowledged) shared_->Complain("409 after 200: " + ToString(pause.status()));
    ++conflicts_;
    ++info.key.number;
    SendWithin(kMillisecond, blob);
  }

  void HandleStored(const Attempt& attempt) {
    Blob* const blob = attempt.blob;
    const ChunkKey& key = blob->chunk.info.key;
    blob->is_acknowledged = true;
    deleted_repeats_ += attempt.write.outcome().deleted_events;
    if (shared_->random.OneIn(6)) {
      blob->is_deleted = true;
      Ask(CommitInput{.commit = {.bucket = kLoggedBucket,
                                 .epoch = key.epoch,
                                 .dc = key.dc,
                                 .chunks = {RemovalLine(key)}}});
    }
    blob->is_finished = shared_->random.OneIn(2);
    if (!blob->is_finished) SendWithin(3 * kSecond, blob);
  }

  void AwaitBlobs(std::string_view when, const std::function<bool(const Blob&)>& must_finish) {
    const auto is_open = [&](const Blob& blob) { return !blob.is_finished && must_finish(blob); };
    for (std::uint64_t second = 0;
         second < ClusterWorld::kCalmSeconds && std::ranges::any_of(blobs_, is_open); ++second) {
      if (!shared_->storm) world_.Settle();
      RunFor(kSecond);
    }
    const auto open = std::ranges::find_if(blobs_, is_open);
    if (open == blobs_.end()) return;
    shared_->Complain(fmt::format("{} does not finish {}", ToString(open->chunk.info.key), when));
  }

  void Check(const Answer& answer) {
    const auto* const page = std::get_if<SecondsAnswer>(&answer.value);
    if (page == nullptr || page->partial) return;
    is_checked_ = true;
    RemovedCrcs entries = page->removed_crcs;
    for (const Second& second : page->seconds) {
      for (const ChunkInfo& chunk : second.chunks) entries[chunk.key] = chunk.value_crc;
    }
    for (const Blob& blob : blobs_) {
      const ChunkInfo& info = blob.chunk.info;
      const auto entry = entries.extract(info.key);
      if (entry.empty() || entry.mapped() != info.value_crc)
        shared_->Complain("a blob is lost: " + ToString(info.key));
    }
    if (!entries.empty())
      shared_->Complain("a blob is doubled: " + ToString(entries.begin()->first));
  }

  ClusterWorld world_;
  ClusterShared* const shared_;
  const std::uint32_t n_val_;
  const bool puts_at_once_;
  std::deque<Blob> blobs_;
  std::uint64_t conflicts_ = 0;
  std::uint64_t deleted_repeats_ = 0;
  bool is_checked_ = false;
};

SimResult RunLoggers(std::uint64_t seed, const SimOptions& options) {
  if (!options.verbose) QuietLog();
  return LoggerWorld(seed, options).Run();
}

}  // namespace

Scenario LoggerScenario() {
  return {.name = "loggers",
          .help = "loggers that share keys and repeat their blobs",
          .run = RunLoggers,
          .mutations = {"puts_at_once"}};
}

}  // namespace carillon
