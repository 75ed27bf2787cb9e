#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/model/listings.h"
#include "base/time/clock.h"

namespace carillon {

class BasicBucketStore;

struct ChunkToWrite {
  ChunkInfo info;
  SharedBytes value;
};
// The chunk with this `value`, which holds `events` lines of `raw_bytes`.
ChunkToWrite MakeChunkToWrite(ChunkKey key, SharedBytes value, std::uint64_t events,
                              std::uint64_t raw_bytes);

// Puts, commits, and seals the chunks of one request, in rounds of calls that run at once. No chunk
// is committed before all are stored, so most failures leave nothing visible. An earlier attempt
// may have stored any of them, in other bytes, and other writers may use the same keys
// (docs/design/0012-one-key-one-value.md).
//
//   put --> commit, with the seal --> done
//    `--refused--> list the second
//         removed:         see Keys
//         listed:          get those bytes; commit them if they hold these events, or lose the key
//         nothing listed:  try the commit; else get the stored bytes, and put those; if they hold
//                          other events, the key is lost
//
// One copy of a rival's bytes proves nothing. They have won if they are listed, or if their put
// succeeds. Pure. One caller at a time.
class ChunkWrites {
 public:
  static constexpr std::size_t kMaxRoundCalls = 128;
  static constexpr std::size_t kMaxRoundBytes = std::size_t{4} << 20;

  // What becomes of a chunk whose key is lost to other events, or was removed.
  enum class Keys : std::uint8_t {
    // A client has chosen the key: ALREADY_EXISTS, unless the removed chunk was this one.
    kFixed,
    // The events get the next number (NextChunkNumber). But a chunk that was committed and then
    // removed counts as delivered, so a repeat never undoes a deletion.
    kMovable,
    // They get the next number in either case.
    kRestoring,
    // As kMovable, but only this process has put these events, and always in these bytes. So the
    // refusal of a put decides, and a user who may only write needs no list and no get.
    kOwn,
  };

  struct Order {
    std::string bucket = {};
    std::vector<ChunkToWrite> chunks = {};  // ordered by key, and of one dc
    // These were put earlier, and are only committed. If one has a `lines_crc`, the commit takes
    // other stored bytes that hold its events. A removed one counts as delivered, and any other
    // refusal is final.
    std::vector<ChunkInfo> stored = {};
    Keys keys = Keys::kMovable;
    bool commits = true;  // false: the request ends before its commits, with Outcome::stored
    // The last commit gets this one's seal and removals. Requires: it has no other chunks, and if
    // it has a seal or a removal, all `chunks` are of its second.
    Commit last = {};
    bool skips_expired = false;  // a chunk whose second has expired meanwhile is no error
    // Before it, a manifest can lack the entry of a chunk that was committed (BucketEdges::whole).
    Epoch whole_from = {};
    // Of other bytes that an earlier attempt may have stored for the only chunk.
    std::optional<std::uint32_t> other_crc = {};
    // The events of a value. Null: DecodeChunkValue.
    std::function<StatusOr<Bytes>(const ChunkKey&, ByteSpan value)> open = {};
    // Whether the `stored` events may stand for the chunk's `own`. Null: only equal ones may.
    std::function<bool(ByteSpan stored, ByteSpan own)> accepts = {};
    // If set, the chunks of a type and subtype are pieces of one run of lines, which an earlier
    // attempt may have cut elsewhere. Its pieces count then. Returns the chunks for the `rest` of
    // the run, which follows the piece with the key `before`. Requires: all pieces fit one commit.
    std::function<std::vector<ChunkToWrite>(const ChunkKey& before, ByteSpan rest)> recut = {};
  };

  struct Put {
    ChunkToWrite chunk;
    bool is_rival = false;  // it has another writer's bytes
  };
  struct Get {
    ChunkInfo chunk;  // as it is listed, or else only its key
  };
  // Lists the second, dc, cell, and type of the key. A partial page is wanted too.
  struct List {
    ChunkKey key;
  };
  using Call = std::variant<Put, Get, List, Commit>;
  struct Result {
    Status status = {};
    bool already_stored = false;  // of a put or a commit
    bool is_late = false;         // of a commit
    // Of a put that went through a refill instead, which has committed the chunk without so many
    // events.
    std::uint64_t refilled_without = 0;
    SharedBytes value = {};   // of a get
    SecondsAnswer page = {};  // of a list
  };

  struct Outcome {
    std::uint64_t deleted_events = 0;  // in chunks that a deletion has changed since an attempt
    std::uint64_t refused_events = 0;  // by Result::refilled_without
    bool has_new_chunks = false;       // no earlier request has committed them
    bool is_late = false;
    std::vector<ChunkInfo> stored = {};  // without Order::commits: the chunks to commit
  };

  explicit ChunkWrites(Order order);

  // Returns the next calls, which the caller runs concurrently. Empty: all is done.
  std::vector<Call> NextRound();

  // Takes the results of those calls, in their order, and returns the pause before the next round.
  // With `may_wait`, an undecided attempt begins again, and so does a put that lacks replicas or is
  // refused as busy, unless the request has not begun and another node may do better.
  //
  // An error ends the request. ALREADY_EXISTS, with Keys::kFixed: these events will never be stored
  // under this key. UNAVAILABLE: they may be committed.
  StatusOr<Duration> Handle(const std::vector<Result>& results, bool may_wait);

  // If the next round is the first commit of new chunks of one second, returns it without its seal.
  // The caller may join it with those of other requests, and then calls HandleShared instead of
  // NextRound. After a failure, the next round is a commit of its own, which finds its own answer.
  std::optional<Commit> CommitToShare() const;
  void HandleShared(bool is_committed);

  // False until a put has passed or the request has begun to wait.
  bool has_begun() const { return has_stored_ || pause_ > Duration::zero(); }
  // Final when all is done.
  const Outcome& outcome() const { return outcome_; }

 private:
  enum class Step : std::uint8_t { kPut, kList, kGet, kPutRival, kCommit, kTryCommit, kDone };
  struct Item {
    ChunkToWrite chunk;
    Step step = Step::kPut;
    std::optional<bool> was_key_used = {};  // before this request's first put
    std::optional<ChunkInfo> listed = {};   // the key's entry
    SharedBytes rival = {};
    int moves = 0;
    bool has_value = true;  // false: it is of Order::stored
    bool is_removed = false;
    bool has_sent_commit = false;
    bool has_adopted = false;   // it has taken stored bytes that were not listed
    bool has_differed = false;  // a commit has met other bytes
    bool is_lost = false;       // its error is final
    bool is_dropped = false;    // other items have its events

    const ChunkKey& key() const { return chunk.info.key; }
    bool awaits_commit() const { return step == Step::kCommit || step == Step::kTryCommit; }
  };
  using Items = std::vector<Item*>;

  std::vector<Call> NextOfChunks();
  std::vector<Call> NextCommits();
  Status HandleOfChunk(const Result& result, Item* item);
  Status HandlePut(const Result& result, Item* item);
  Status HandleList(const SecondsAnswer& page, Item* item);
  Status HandleRemoved(const SecondsAnswer& page, Item* item);
  Status HandleValue(const SharedBytes& value, Item* item);
  void HandleOtherBytes(const Result& result, Item* item) const;
  Status HandleCommit(const Result& result, const Items& items);
  StatusOr<Bytes> Open(const Item& item, ByteSpan value) const;
  StatusOr<bool> TakeOtherCut(ByteSpan stored, Bytes own, Item* item);
  static void Drop(Item* item);
  Items LaterPieces(const Item& item);
  static Status Move(Item* item);
  Status Lose(Item* item) const;
  Status Judge(const Status& error, Step step, const Items& items, bool had_begun,
               bool may_wait) const;

  Order order_;  // without its chunks
  std::deque<Item> items_;
  std::vector<Items> round_;    // what each call is about
  bool is_committing_ = false;  // the round has commits
  bool sends_last_ = false;     // and the seal and the removals of Order::last
  bool owes_last_ = false;
  bool has_stored_ = false;
  Duration pause_ = {};  // the last one
  Outcome outcome_;
};

// Runs `order` on a store, one call after the other, and without a pause: an undecided attempt is
// UNAVAILABLE, and may be repeated. Chunks may need dictionaries. Threads: as the store.
StatusOr<ChunkWrites::Outcome> WriteChunks(BasicBucketStore* store, ChunkWrites::Order order);

}  // namespace carillon
