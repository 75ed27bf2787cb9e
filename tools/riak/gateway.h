#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/chunk/chunk_writes.h"
#include "base/process/budget.h"
#include "base/process/log_pace.h"
#include "client/chunk_decoder.h"
#include "client/client.h"
#include "client/write/writer_seals.h"
#include "tools/riak/known_cells.h"
#include "tools/riak/pending_lists.h"
#include "tools/riak/recent_puts.h"
#include "tools/riak/request.h"

namespace carillon {
class AdminCalls;
}

namespace carillon::riak {

// Answers Riak's requests from one bucket of a cluster. A value in the Riak bucket `data` is a
// chunk, and a value in the Riak bucket `metadata` lists the committed chunks of a second. The
// gateway keeps no durable state, so any number of gateways can serve the same bucket. Each cell is
// the writer riak.CELL, through whichever gateway its lists come.
//
// Threads: any, at once; calls wait for the cluster.
class Gateway {
 public:
  // The max_chunk_bytes that the bucket should have. With a lower limit, the events of a Riak value
  // of 500 KB may not fit into one chunk.
  static constexpr std::uint32_t kWantedChunkBytes = 2 << 20;
  // The memory for Sereal puts in progress. Puts that do not fit run one at a time.
  static constexpr std::size_t kSerealMemoryBytes = 256 << 20;

  struct Options {
    ClientOptions client;
    std::string bucket;
    bool sereal = false;  // as of EventsOfContent and ContentOfEvents
    // Prints a line for the user. Any thread calls it.
    std::function<void(const std::string&)> warn;
  };
  // Connects lazily. Errors: as of Client::Connect.
  static StatusOr<std::unique_ptr<Gateway>> Open(Options options);
  ~Gateway();

  // Carries out one Riak request. A missing key is a normal response, never NOT_FOUND.
  // ALREADY_EXISTS: the key of a put already holds other events, was deleted, or exists although
  // the put has if_none_match. FAILED_PRECONDITION: a metadata value lists a key that is not
  // stored, or the bucket is gone. Other errors: as of Client.
  StatusOr<Response> Answer(const Request& request);

 private:
  Gateway(Options options, std::unique_ptr<Client> client, std::unique_ptr<Client> single_attempts,
          std::unique_ptr<AdminCalls> admin);

  StatusOr<Response> Dispatch(const Request& request);
  StatusOr<Response> Get(const Request& request);
  StatusOr<Response> Put(const Request& request);
  StatusOr<Response> ListKeys(const Request& request);
  StatusOr<Response> Preflist(const Request& request);
  StatusOr<std::uint32_t> ReplicaCount();

  StatusOr<Bytes> GetOnce(const ChunkKey& key);
  StatusOr<std::optional<Bytes>> FindValue(const ChunkKey& key);
  StatusOr<Bytes> CommittedValue(const ChunkKey& key, Bytes found);
  Status PutData(const Request& request);
  Status StoreEvents(const Request& request, const Events& events);
  Status DeleteData(const ChunkKey& key);

  // Lists the chunks of the epoch and dc in the key `second`. UNAVAILABLE: too few nodes answered
  // for a complete list.
  StatusOr<SecondsPage> List(const ChunkKey& second);
  StatusOr<std::vector<ChunkKey>> ListedKeys(const ChunkKey& second);
  Status PutMetadata(const Request& request);
  // Returns the cells whose second the list seals, of those in `cells`.
  StatusOr<std::set<std::string>> CommitList(const Request& request, std::vector<ChunkKey> keys,
                                             const std::set<std::string>& cells);
  // Seals up to `epoch`, in a commit to the epoch and dc of `second`.
  Status SendSeal(const ChunkKey& second, const std::string& cell, Epoch epoch);
  Status DeleteMetadata(const Request& request);
  Status Describe(const std::vector<ChunkKey>& keys, std::vector<ChunkInfo>* chunks);
  StatusOr<ChunkWrites::Outcome> Write(ChunkWrites::Order order);

  std::optional<ChunkInfo> FindRecent(const ChunkKey& key);
  void NoteStored(const ChunkInfo& chunk, const std::string& why_wrapped);

  const Options options_;
  const std::unique_ptr<Client> client_;
  const std::unique_ptr<Client> single_attempts_;
  const std::unique_ptr<AdminCalls> admin_;
  ChunkDecoder decoder_;
  const std::uint32_t process_ = static_cast<std::uint32_t>(RandomWriter());
  const std::shared_ptr<Budget> sereal_memory_ =
      std::make_shared<Budget>(Budget::Options{.limit = kSerealMemoryBytes});
  std::mutex large_put_mutex_;  // held by the one put that exceeds sereal_memory_
  LogPace wrapped_warnings_{1, std::chrono::minutes(10)};
  std::mutex mutex_;  // guards what follows
  RecentPuts recent_;
  RecentPuts listed_;  // manifest entries, so that the gets of one second share a list
  PendingLists pending_;
  KnownCells cells_;
  std::uint64_t wrapped_ = 0;
  Instant lists_decide_until_{};
};

}  // namespace carillon::riak
