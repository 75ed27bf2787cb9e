#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "base/chunk/chunk_rewrite.h"
#include "base/chunk/chunk_writes.h"
#include "base/chunk/dictionary_maker.h"
#include "base/model/epoch_refusal.h"
#include "client/read/client_bucket_store.h"
#include "client/second_writer.h"
#include "client/write/commit_ledger.h"
#include "client/write/second_batcher.h"
#include "client/write/writer_seals.h"

namespace carillon {

// The implementation of SecondWriter, which has the contract. Its code is in second_writer.cc and
// second_writer_conflicts.cc.
//
// The batcher decides on the caller's thread, the ledger under the lock; compressors turn batches
// into chunks, and the client's threads bring the answers. A put or a commit that meets a conflict
// goes to ChunkWrites, on a compressor.
class ClientSecondWriter final : public SecondWriter {
 public:
  enum class Sealing {
    kOwn,
    // The writer neither announces itself nor leaves, so Finish only commits. The caller has a
    // WriterSeals, which can outlive several writers, and passes no `seal` to CommitSecond.
    kByCaller,
  };
  // Requires: as SecondWriter::Create. Tests pass another `return_time`.
  ClientSecondWriter(Client* client, SecondWriterOptions options, Sealing sealing,
                     Duration return_time = WriterSeals::kReturnTime);
  ~ClientSecondWriter() override;

  Status Add(Epoch epoch, std::string_view type, std::string_view subtype,
             std::string_view event) override {
    return AddFrom({}, epoch, type, subtype, event);
  }
  Status AddFrom(const EventOrigin& origin, Epoch epoch, std::string_view type,
                 std::string_view subtype, std::string_view event) override;
  Status CommitSecond(Epoch epoch, bool seal) override;
  Status Finish() override;
  SecondWriterStats stats() const override;

 private:
  struct Job {
    RoundId round;
    EventBatch batch;
  };
  // A chunk on its way: kept to be put again under another key.
  struct Put {
    RoundId round;
    ChunkInfo info;
    SharedBytes value;
    bool numbered_by_lines = false;
  };
  struct Learned {
    std::string type;
    std::string subtype;
    std::size_t raw_bytes = 0;
    std::size_t value_bytes = 0;
  };

  Status Carry(BatcherEffects effects);
  Status Enqueue(EventBatch batch);
  void CompressUntilStopped();
  std::vector<EncodedChunk> Encode(const EventBatch& batch);
  std::vector<Put> Pack(const Job& job);
  void SendPut(Put put);
  void HandlePut(Put put, const Status& status);
  void HandlePutError(Put put, const Status& status);
  void HandleStored(Put put);
  StatusOr<ChunkWrites::Outcome> Write(ChunkWrites::Order order);
  void Settle(Put put);
  StatusOr<std::optional<ChunkInfo>> StoreLines(const Put& put);
  void Settle(const CommitOrder& order);
  void LeaveOut(Put put);
  void NoteAccepted(Epoch epoch);
  bool IsCovered(Epoch epoch) const { return sealing_ != Sealing::kOwn || seals_.Covers(epoch); }
  bool MustAnnounce() const { return !announcing_ && (accepted_ || !unannounced_.empty()); }
  void Announce();
  void SayGoodbye(WriterSeals::End end, std::unique_lock<std::mutex>* lock);
  void AwaitWork(std::unique_lock<std::mutex>* lock);
  void DropWaiting();
  bool AreJobsFull() const;
  bool MayCommit(const Commit& commit) const;
  bool IsSkipped(const Status& refusal) const {
    return options_.skips_expired && refusal.code() == StatusCode::kOutOfRange &&
           !SaysEpochIsAhead(refusal);
  }
  void EndOne();
  void SendCommits(std::vector<CommitOrder> orders, bool even_unannounced = false);
  void SendReady();
  void SendCommit(CommitOrder order);
  void HandleCommit(CommitOrder order, const Status& status);
  void EndCommit(const CommitOrder& order, Status status);
  void Break(const Status& status);

  Client* const client_;
  const SecondWriterOptions options_;
  const Sealing sealing_;
  SecondBatcher batcher_;       // the caller's thread only
  std::optional<Epoch> noted_;  // likewise; the last argument of NoteAccepted
  std::optional<DictionaryMaker> dictionaries_;
  ClientBucketStore store_{client_};
  ChunkOpener opener_{&store_};
  std::atomic<std::uint64_t> events_{0};
  std::atomic<std::uint64_t> raw_bytes_{0};
  std::atomic<bool> broken_{false};  // failure_ is set

  mutable std::mutex mutex_;          // guards what follows, but the threads
  std::condition_variable work_;      // for compressors
  std::condition_variable space_;     // for the caller
  std::condition_variable numbered_;  // a batch that was being encoded, for the next one
  CommitLedger ledger_;
  std::set<ChunkKey> left_out_;  // of the commits: deleted, or SecondWriterOptions::take_over's
  WriterSeals seals_;
  std::optional<Instant> dismiss_at_;     // for WriterSeals::DismissPredecessors
  std::optional<Epoch> accepted_;         // of a punctual event, until the writer is known
  std::vector<CommitOrder> unannounced_;  // wait until the writer is known
  bool announcing_ = false;               // or leaving; one thread at a time
  std::deque<CommitOrder> ready_;         // wait for their turn
  std::size_t committing_ = 0;
  bool sending_ = false;  // a thread is in SendReady
  std::deque<Job> jobs_;
  std::size_t job_bytes_ = 0;
  std::deque<Put> taken_;              // their keys were refused
  std::deque<CommitOrder> contested_;  // likewise; they still count in committing_
  std::vector<const Job*> encoding_;   // as they came
  std::vector<Learned> learned_;
  std::size_t in_flight_ = 0;  // batches, puts, and commits
  std::size_t put_bytes_ = 0;  // of the puts that were sent
  bool stopping_ = false;      // nothing more is committed
  Status failure_;
  SecondWriterStats acknowledged_;
  std::vector<std::thread> compressors_;
};

}  // namespace carillon
