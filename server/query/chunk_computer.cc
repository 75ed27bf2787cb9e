#include "server/query/chunk_computer.h"

#include <sys/resource.h>

#include <algorithm>
#include <map>

#include "base/coding.h"
#include "base/event_time.h"
#include "base/log.h"
#include "query/column_scan.h"
#include "query/fingerprint.h"
#include "server/query/column_files.h"
#include "server/query/view_pieces.h"

namespace carillon {
namespace {

// Half the weight of other threads. With much less, queries starve on a busy machine.
constexpr int kNice = 3;

}  // namespace

// Threads take its pieces one after another; the last one to leave merges what they made.
class ChunkComputer::Job {
 public:
  Job(ChunkComputer* computer, ComputeTask task, Done done)
      : computer_(computer),
        task_(std::move(task)),
        source_(sql::SourceOf(*task_.query)),
        fingerprint_(sql::FingerprintOf(source_)),
        done_(std::move(done)),
        limits_(task_.limits) {
    limits_.poll = [this] { return Poll(); };
  }

  // No more can help at once.
  std::size_t pieces() const {
    const std::vector<ChunkInfo>& chunks = task_.chunks;
    if (chunks.empty()) return 0;
    const std::uint64_t seconds =
        chunks.back().key.epoch.value() - chunks.front().key.epoch.value();
    return std::min<std::size_t>(chunks.size(), seconds / kEdge + 2);
  }
  void SetThreads(std::size_t threads) { left_ = threads; }

  void Help() {
    std::call_once(cut_, [this] { CutPieces(); });
    Computed mine;
    // It outlives the job, so it has the task's own poll.
    mine.partial = std::make_unique<sql::Partial>(&source_, task_.limits);
    Status status;
    if (next_ < pieces_.size()) {
      const ComputeTurns::Turn turn(&computer_->turns_);
      for (std::size_t i = next_++; i < pieces_.size() && status.ok(); i = next_++) {
        status = ComputePiece(pieces_[i], &mine);
      }
    }
    if (!status.ok()) mine = {};  // at once: other queries may be waiting for the memory
    Join(std::move(status), std::move(mine));
  }

  void Fail(const Status& status) {
    if (!ended_.exchange(true)) done_(status);
  }

 private:
  struct Piece {
    std::size_t first = 0;  // of order_
    std::size_t limit = 0;
    bool is_whole = true;                           // no event is left out for its time
    std::shared_ptr<const OpenColumnFile> columns;  // null: there are none
    std::uint32_t block = 0;
  };

  static constexpr std::uint64_t kEdge = 5;  // seconds

  // Never UNAVAILABLE, which would mean a damaged column file.
  Status Poll() const {
    ComputeTurns::Yield();
    if (has_failed_ || computer_->stopping_) {
      return MakeStatus(StatusCode::kAborted, "the node is shutting down");
    }
    return task_.limits.poll ? task_.limits.poll() : OkStatus();
  }

  std::uint64_t EpochAt(std::size_t place) const {
    return task_.chunks[order_[place]].key.epoch.value();
  }

  // Of the chunks from `first` on, those of the same kEdge seconds end here.
  std::size_t EndOfPart(std::size_t first, std::size_t limit) const {
    const std::uint64_t part = EpochAt(first) / kEdge;
    while (first < limit && EpochAt(first) / kEdge == part) ++first;
    return first;
  }

  // Minutes; shorter pieces where the range begins, and where new seconds come.
  std::uint64_t PieceOf(std::uint64_t epoch) const {
    constexpr std::uint64_t kMinute = 60;
    const std::uint64_t minute = epoch / kMinute;
    const auto now = static_cast<std::uint64_t>(task_.now_us / kSecondUs) / kMinute;
    const std::uint64_t first = sql::SecondsOf(source_.times).first.value() / kMinute;
    const bool is_edge = minute == first || minute + 1 >= now;
    return is_edge ? epoch / kEdge * kEdge : minute * kMinute;
  }

  void CutPieces() {
    const std::vector<ChunkInfo>& chunks = task_.chunks;
    // By the second that a piece begins with, then the block's number, from 1; 0: no columns.
    using Name = std::pair<std::uint64_t, std::uint32_t>;
    std::map<Name, std::vector<std::uint32_t>> pieces;
    std::map<std::uint64_t, std::shared_ptr<const OpenColumnFile>> files;  // by hour
    hashes_.reserve(chunks.size());
    for (std::uint32_t i = 0; i < chunks.size(); ++i) {
      const std::uint64_t epoch = chunks[i].key.epoch.value();
      const std::uint64_t hour = epoch / ViewPiece::kHour;
      hashes_.push_back(Hash64(ToString(chunks[i].key)));
      if (computer_->columns_ != nullptr && !files.contains(hour)) {
        files[hour] = computer_->columns_->Find({.bucket = task_.bucket, .hour = hour});
      }
      const std::shared_ptr<const OpenColumnFile>& file = files[hour];
      const auto place = file ? file->Find(hashes_[i], chunks[i].value_crc) : std::nullopt;
      const Name name =
          place ? Name(hour * ViewPiece::kHour, place->block + 1) : Name(PieceOf(epoch), 0);
      pieces[name].push_back(i);
    }
    for (const auto& [name, places] : pieces) {
      Piece& piece = pieces_.emplace_back();
      piece.first = order_.size();
      order_.insert(order_.end(), places.begin(), places.end());
      piece.limit = order_.size();
      if (name.second > 0) {
        piece.columns = files[name.first / ViewPiece::kHour];
        piece.block = name.second - 1;
      }
      for (std::size_t i = piece.first; i < piece.limit; ++i) {
        const auto second = static_cast<std::int64_t>(EpochAt(i)) * kSecondUs;
        const bool is_cut =
            second < source_.times.first || second + kSecondUs > source_.times.limit;
        piece.is_whole = piece.is_whole && !is_cut;
      }
    }
  }

  PartialCache::Key KeyOf(const Piece& piece) const {
    Bytes text = fingerprint_;
    for (std::size_t i = piece.first; i < piece.limit; ++i) {
      PutFixed(&text, hashes_[order_[i]]);
      PutFixed(&text, task_.chunks[order_[i]].value_crc);
    }
    const Hash128Value hash = Hash128(text);
    return {hash.low, hash.high};
  }

  // Adds what is kept of a piece. False: nothing is.
  StatusOr<bool> AddKept(const PartialCache::Key& key, sql::Partial* partial,
                         ComputeCounts* counts) {
    const auto kept = computer_->kept_.Find(key);
    if (kept == nullptr) return false;
    counts->kept += kept->counts.events + kept->counts.kept;
    counts->unreadable += kept->counts.unreadable;
    RETURN_IF_ERROR(partial->Merge(kept->partial));
    return true;
  }

  Status ComputePiece(const Piece& piece, Computed* mine) {
    RETURN_IF_ERROR(Poll());
    const PartialCache::Key key = KeyOf(piece);
    bool is_kept = false;
    if (piece.is_whole) {
      ASSIGN_OR_RETURN(is_kept, AddKept(key, mine->partial.get(), &mine->counts));
    }
    if (is_kept) return OkStatus();
    sql::Partial partial(&source_, limits_);
    ComputeCounts counts;
    const std::size_t missing = mine->missing.size();
    if (piece.columns == nullptr) {
      RETURN_IF_ERROR(ComputeByEvents(piece, &partial, &counts, &mine->missing));
    } else {
      RETURN_IF_ERROR(ComputeByColumns(piece, &partial, &counts, &mine->missing));
    }
    mine->counts.Add(counts);
    // What has more groups than this is seldom asked again, and costs to keep.
    constexpr std::size_t kMaxGroups = 10'000;
    const bool is_small =
        partial.groups() <= kMaxGroups && partial.memory() <= computer_->kept_.max_bytes() / 2;
    if (piece.is_whole && missing == mine->missing.size() && is_small) {
      computer_->kept_.Keep(key, {.partial = partial.Encode(), .counts = counts});
    }
    return mine->partial->Merge(partial);
  }

  static void Count(const sql::Scan& scan, ComputeCounts* counts) {
    counts->events += scan.counts().events;
    counts->unreadable += scan.counts().unreadable;
  }

  Status ComputeByEvents(const Piece& piece, sql::Partial* partial, ComputeCounts* counts,
                         std::vector<std::uint32_t>* missing) {
    sql::Scan scan(&source_, partial);
    for (std::size_t i = piece.first; i < piece.limit;) {
      // While a minute was new, its parts were pieces.
      const std::size_t limit = EndOfPart(i, piece.limit);
      bool is_part_kept = false;
      if (piece.is_whole && limit - i < piece.limit - piece.first) {
        ASSIGN_OR_RETURN(is_part_kept,
                         AddKept(KeyOf({.first = i, .limit = limit}), partial, counts));
      }
      for (; i < limit && !is_part_kept; ++i) {
        RETURN_IF_ERROR(ComputeChunk(order_[i], &scan, counts, missing));
      }
      i = limit;
    }
    Count(scan, counts);
    return OkStatus();
  }

  Status ComputeByColumns(const Piece& piece, sql::Partial* partial, ComputeCounts* counts,
                          std::vector<std::uint32_t>* missing) {
    sql::ColumnScan columns(&source_, partial, [&](const sql::FilePart& part) {
      counts->bytes += part.size;
      return piece.columns->Read(part);
    });
    const sql::ColumnBlock& block = piece.columns->content().blocks[piece.block];
    std::vector<std::uint32_t> asked(block.chunks.size());  // places in the task
    std::vector<sql::ColumnScan::Chunk> chunks;
    for (std::size_t i = piece.first; i < piece.limit; ++i) {
      const ChunkInfo& chunk = task_.chunks[order_[i]];
      const std::size_t place = piece.columns->Find(hashes_[order_[i]], chunk.value_crc)->chunk;
      asked[place] = order_[i];
      chunks.push_back({.place = place, .key = &chunk.key});
    }
    std::sort(chunks.begin(), chunks.end(),
              [](const auto& a, const auto& b) { return a.place < b.place; });
    StatusOr<std::vector<sql::ColumnScan::Chunk>> left = columns.Add(block, chunks);
    if (!left.ok()) {
      const StatusCode code = left.status().code();
      if (code != StatusCode::kDataLoss && code != StatusCode::kUnavailable) return left.status();
      const HourName hour = {.bucket = task_.bucket, .hour = piece.columns->content().hour};
      LogWarning("columns of {}, hour {}: {}; rebuilding them", hour.bucket, hour.hour,
                 Message(left.status()));
      computer_->columns_->Remove(hour);
      left = std::move(chunks);
    }
    counts->chunks += piece.limit - piece.first - left->size();
    counts->events += columns.events();
    // In the pieces that there are without columns: within one, two spellings of a name are an
    // error.
    for (auto chunk = left->begin(); chunk != left->end();) {
      sql::Scan scan(&source_, partial);
      const std::uint64_t begin = PieceOf(chunk->key->epoch.value());
      for (; chunk != left->end() && PieceOf(chunk->key->epoch.value()) == begin; ++chunk) {
        RETURN_IF_ERROR(ComputeChunk(asked[chunk->place], &scan, counts, missing));
      }
      Count(scan, counts);
    }
    return OkStatus();
  }

  Status ComputeChunk(std::uint32_t place, sql::Scan* scan, ComputeCounts* counts,
                      std::vector<std::uint32_t>* missing) {
    RETURN_IF_ERROR(Poll());
    const ChunkInfo& chunk = task_.chunks[place];
    const StatusOr<StoredChunk> stored =
        computer_->store_->ReadChunk({.partition = {}, .bucket = task_.bucket, .key = chunk.key});
    if (!stored.ok() || stored->value_crc != chunk.value_crc) {
      missing->push_back(place);
      return OkStatus();
    }
    const StatusOr<Bytes> events =
        computer_->opener_.Open(task_.bucket, chunk.key, stored->value.view());
    if (!events.ok()) {
      missing->push_back(place);
      return OkStatus();
    }
    Lease lease(limits_.budget);
    RETURN_IF_ERROR(lease.Cover(events->size() + stored->value.size()));
    ++counts->chunks;
    counts->bytes += stored->value.size();
    return scan->Add(chunk.key, *events);
  }

  void Join(Status status, Computed mine) {
    std::unique_lock lock(mutex_);
    if (status.ok() && status_.ok()) {
      if (all_.partial == nullptr) {
        all_ = std::move(mine);
      } else {
        status = all_.partial->Merge(*mine.partial);
        all_.counts.Add(mine.counts);
        all_.missing.insert(all_.missing.end(), mine.missing.begin(), mine.missing.end());
      }
    }
    if (!status.ok() && status_.ok()) {
      status_ = std::move(status);
      next_ = pieces_.size();
      has_failed_ = true;
      all_ = {};
    }
    mine = {};
    if (--left_ > 0) return;
    lock.unlock();
    if (ended_.exchange(true)) return;
    if (!status_.ok()) return done_(status_);
    std::sort(all_.missing.begin(), all_.missing.end());
    done_(std::move(all_));
  }

  ChunkComputer* const computer_;
  const ComputeTask task_;
  const sql::Query& source_;
  const Bytes fingerprint_;
  const Done done_;
  sql::Limits limits_;  // with Poll
  std::once_flag cut_;
  std::vector<Piece> pieces_;
  std::vector<std::uint32_t> order_;   // places of chunks, piece after piece
  std::vector<std::uint64_t> hashes_;  // of the chunks' keys
  std::atomic<std::size_t> next_{0};
  std::atomic<bool> has_failed_{false};  // status_ has the error
  std::atomic<bool> ended_{false};
  std::mutex mutex_;
  std::size_t left_ = 1;  // threads that have not joined
  Status status_;
  Computed all_;
};

ChunkComputer::ChunkComputer(BucketStore* buckets, const Store* store, ColumnFiles* columns,
                             std::size_t threads, std::size_t kept_bytes)
    : store_(store),
      columns_(columns),
      width_(threads),
      turns_(threads, &SystemClock()),
      opener_(buckets),
      kept_(kept_bytes) {}

ChunkComputer::~ChunkComputer() {
  Stop();
}

void ChunkComputer::Start(ComputeTask task, Done done) {
  const auto job = std::make_shared<Job>(this, std::move(task), std::move(done));
  {
    const std::lock_guard lock(mutex_);
    if (!stopping_) {
      const std::size_t busy = helping_ + jobs_.size();
      const std::size_t helpers =
          busy < kWideTasks * width_ ? std::clamp<std::size_t>(job->pieces(), 1, width_) : 1;
      job->SetThreads(helpers);
      jobs_.insert(jobs_.end(), helpers, job);
      while (threads_.size() < std::min(busy + helpers, kWideTasks * width_ + kNarrowTasks)) {
        threads_.emplace_back([this] { Loop(); });
      }
      for (std::size_t i = 0; i < helpers; ++i) wake_.notify_one();
      return;
    }
  }
  job->Fail(Unavailable("the node is shutting down"));
}

void ChunkComputer::Loop() {
  // Of this thread alone, on Linux.
  (void)::setpriority(PRIO_PROCESS, 0, kNice);
  std::unique_lock lock(mutex_);
  while (true) {
    wake_.wait(lock, [this] { return stopping_ || !jobs_.empty(); });
    if (stopping_) return;
    std::shared_ptr<Job> job = std::move(jobs_.front());
    jobs_.pop_front();
    ++helping_;
    lock.unlock();
    job->Help();
    job.reset();
    lock.lock();
    --helping_;
  }
}

void ChunkComputer::Stop() {
  std::deque<std::shared_ptr<Job>> left;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    left.swap(jobs_);
    wake_.notify_all();
  }
  for (std::thread& thread : threads_) {
    if (thread.joinable()) thread.join();
  }
  for (const std::shared_ptr<Job>& job : left) job->Fail(Unavailable("the node is shutting down"));
}

}  // namespace carillon
