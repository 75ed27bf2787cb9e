#include "server/query/compute/chunk_computer.h"

#include <algorithm>
#include <numeric>
#include <span>

#include <fmt/ranges.h>

#include "base/coding.h"
#include "base/model/epoch_set.h"
#include "base/process/log.h"
#include "base/process/work.h"
#include "base/time/event_time.h"
#include "query/columns/column_scan.h"
#include "query/columns/member_reads.h"
#include "query/functions/work_budget.h"
#include "query/plan/fingerprint.h"
#include "server/query/columns/column_files.h"
#include "server/query/compute/compute_pieces.h"

namespace carillon {

// A task in progress. Threads take its pieces in turn, and the last thread reports the result.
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

  // The most threads that can work on the job at once.
  std::size_t pieces() const {
    const std::vector<ChunkInfo>& chunks = task_.chunks;
    if (!task_.hours.empty() || !task_.spans.empty()) return computer_->width_;
    if (chunks.empty()) return 0;
    const std::uint64_t seconds =
        chunks.back().key.epoch.value() - chunks.front().key.epoch.value();
    return std::min<std::size_t>(chunks.size(), seconds / kEdgeSeconds + 2);
  }
  void SetThreads(std::size_t threads) { left_ = threads; }

  void Help() {
    std::call_once(cut_, [this] { CutPieces(); });
    Computed mine;
    // It outlives the job, so it has the task's own poll.
    mine.partial = std::make_unique<sql::Partial>(&source_, task_.limits);
    Status status;
    if (next_ < pieces_.size()) {
      const ComputeTurns::Turn turn(computer_->turns());
      for (std::size_t i = next_++; i < pieces_.size() && status.ok(); i = next_++) {
        status = Compute(pieces_[i], &mine);
      }
    }
    if (!status.ok()) mine = {};  // at once: other queries may be waiting for the memory
    Join(std::move(status), std::move(mine));
  }

  void Fail(const Status& status) {
    if (!ended_.exchange(true)) done_(status);
  }

 private:
  // Never UNAVAILABLE, which would mean a damaged column file.
  Status Poll() const {
    ComputeTurns::Yield();
    if (has_failed_ || computer_->stopping_) {
      return MakeStatus(StatusCode::kAborted, "the node is shutting down");
    }
    return task_.limits.poll ? task_.limits.poll() : OkStatus();
  }

  void CutPieces() {
    const auto find = [this](std::uint64_t hour) -> std::shared_ptr<const HourColumns> {
      if (computer_->columns_ == nullptr) return nullptr;
      return ReadWatch::During(
          [&] { return computer_->columns_->Find({.bucket = task_.bucket, .hour = hour}); });
    };
    pieces_ = CutChunks(task_.chunks, source_.times, task_.now_us, find);
    const auto now = static_cast<std::uint64_t>(task_.now_us / kSecondUs);
    if (HasLateEvents(pieces_, task_.chunks, now)) {
      const std::uint64_t hour = now / kHourSeconds;
      if (const auto columns = find(hour); columns != nullptr && !columns->has_left_out()) {
        computer_->columns_->ReportOutdated({.bucket = task_.bucket, .hour = hour});
      }
    }
    for (const AskedHour& asked : task_.hours) {
      const std::shared_ptr<const HourColumns> columns = find(asked.hour);
      if (columns == nullptr || !Matches(asked, *columns)) continue;
      hours_.hours.push_back(asked.hour);
      hours_.events += CutHour(columns, source_.times, &pieces_);
    }
    std::set<std::uint64_t> hours_of_spans;
    for (const auto& [span, digest] : task_.spans) hours_of_spans.insert(span / kHourSeconds);
    for (const std::uint64_t hour : hours_of_spans) {
      if (const std::shared_ptr<const HourColumns> columns = find(hour)) {
        hours_.events += CutSpans(columns, task_.spans, source_.times, &hours_.spans, &pieces_);
      }
    }
    // Once the newest blocks have filled a list, the older ones are skipped.
    const bool descends = !source_.groups && !source_.order.empty() && source_.order[0].descending;
    if (descends) std::ranges::reverse(pieces_);
    is_repeated_ = NoteQuery();
    if (computer_->columns_ != nullptr) NoteFields();
  }

  void NoteFields() {
    const std::vector<sql::FieldPath> paths = sql::FieldsInUse(source_);
    computer_->columns_->used_fields()->Note(task_.bucket, paths,
                                             WallSeconds(SystemClock().WallNow()));
    are_fields_noted_ = paths.size() <= UsedFields::kMaxFields;
    if (paths.empty()) return;
    std::set<std::uint64_t> hours;
    for (const ComputePiece& piece : pieces_) {
      if (piece.block != nullptr || piece.places.empty()) continue;
      hours.insert(task_.chunks[piece.places.front()].key.epoch.value() / kHourSeconds);
    }
    for (const std::uint64_t hour : hours) {
      computer_->columns_->ReportRead({.bucket = task_.bucket, .hour = hour});
    }
  }

  // Asks for a block to get the query's fields, unless its filters were good enough: they left
  // only `left` of the `asked` chunks to be read as events.
  void ReportLacking(const ComputePiece& piece, const sql::ColumnScan& scan, std::size_t asked,
                     std::size_t left) const {
    constexpr std::size_t kFewOneIn = 10;
    if (!are_fields_noted_ || left * kFewOneIn < asked) return;
    if (std::ranges::none_of(scan.lacking(), &sql::ColumnScan::Lacking::is_left_out)) return;
    computer_->columns_->ReportLacking(
        {.bucket = task_.bucket, .hour = piece.block->file->content().hour}, *piece.block);
  }

  bool Matches(const AskedHour& asked, const HourColumns& columns) const {
    const StampMatch match = MatchStamp(
        columns.stamp(), {.token = asked.token, .share = task_.share, .chunks = columns.chunks()},
        static_cast<std::uint64_t>(task_.now_us / kSecondUs));
    // Files without any stamp get one as soon as their hour stops growing.
    if (match == StampMatch::kOutdated && columns.stamp() && !columns.has_left_out()) {
      computer_->columns_->ReportOutdated({.bucket = task_.bucket, .hour = asked.hour});
    }
    return match == StampMatch::kMatches;
  }

  // Whether an earlier query had the same source. Its entry in the cache has its now().
  bool NoteQuery() {
    Bytes now;
    PutFixed(&now, static_cast<std::uint64_t>(task_.now_us));
    const PartialCache::Key key = KeyOf(Digest());
    if (const auto earlier = computer_->cache_.Find(key)) return earlier->partial != now;
    computer_->cache_.Keep(key, {.partial = now, .counts = {}});
    return false;
  }

  PartialCache::Key KeyOf(const Digest& chunks) const {
    const Hash128Value hash = Hash128(fingerprint_ + EncodeDigest(chunks));
    return {hash.low, hash.high};
  }

  // Adds the cached result of a piece. False: there is none.
  StatusOr<bool> AddCached(const PartialCache::Key& key, sql::Partial* partial,
                           ComputeCounts* counts) {
    const auto kept = computer_->cache_.Find(key);
    if (kept == nullptr) return false;
    counts->kept += kept->counts.events + kept->counts.kept;
    counts->unreadable += kept->counts.unreadable;
    RETURN_IF_ERROR(partial->Merge(kept->partial));
    return true;
  }

  // A result of its own costs a piece an encoding and a merge. That pays for events. It pays for a
  // block only if the result is small, or if the query is known to come again.
  bool IsWorthCaching(const ComputePiece& piece, const sql::Partial& result) const {
    constexpr std::size_t kMaxGroups = 10'000;
    constexpr std::size_t kFewGroups = 1000;
    constexpr std::size_t kFewBytes = 128 << 10;
    if (piece.block != nullptr && !is_repeated_) {
      return result.groups() <= kFewGroups && result.memory() <= kFewBytes;
    }
    return result.groups() <= kMaxGroups && result.memory() <= computer_->cache_.max_bytes() / 2;
  }

  Status Compute(const ComputePiece& piece, Computed* mine) {
    RETURN_IF_ERROR(Poll());
    if (!piece.is_whole) return AddPiece(piece, mine);
    const PartialCache::Key key = KeyOf(piece.chunks);
    ASSIGN_OR_RETURN(const bool is_cached, AddCached(key, mine->partial.get(), &mine->counts));
    if (is_cached) return OkStatus();
    // The best rows so far let the scan pass over the rows of later blocks.
    const bool is_new_list = !source_.groups && !is_repeated_;
    if (piece.block != nullptr && (has_large_blocks_ || is_new_list)) return AddPiece(piece, mine);

    Computed own;
    own.partial = std::make_unique<sql::Partial>(&source_, limits_);
    RETURN_IF_ERROR(AddPiece(piece, &own));
    if (!IsWorthCaching(piece, *own.partial)) {
      if (piece.block != nullptr) has_large_blocks_ = true;
    } else if (own.missing.empty() && own.hours.missing.empty()) {
      computer_->cache_.Keep(key, {.partial = own.partial->Encode(), .counts = own.counts});
    }
    return Merge(std::move(own), mine);
  }

  Status AddPiece(const ComputePiece& piece, Computed* into) {
    return sql::WithPoll(limits_.poll, [&] {
      return piece.block == nullptr ? AddEvents(piece, into) : AddColumns(piece, into);
    });
  }

  static Status Merge(Computed from, Computed* into) {
    into->counts.Add(from.counts);
    into->missing.insert(into->missing.end(), from.missing.begin(), from.missing.end());
    std::ranges::move(from.hours.missing, std::back_inserter(into->hours.missing));
    return into->partial->Merge(std::move(*from.partial));
  }

  static void Count(const sql::Scan& scan, ComputeCounts* counts) {
    counts->events += scan.counts().events;
    counts->unreadable += scan.counts().unreadable;
  }

  // Adds the cached result of a part of a piece. While a minute was new, its parts were pieces.
  StatusOr<bool> AddCachedPart(std::span<const std::uint32_t> places, Computed* into) {
    Digest chunks;
    for (const std::uint32_t place : places) {
      const ChunkInfo& chunk = task_.chunks[place];
      chunks.Add(DigestOfChunk(Hash64(ToString(chunk.key)), chunk.value_crc));
    }
    return AddCached(KeyOf(chunks), into->partial.get(), &into->counts);
  }

  Status AddEvents(const ComputePiece& piece, Computed* into) {
    const auto part_of = [this](std::uint32_t place) {
      return task_.chunks[place].key.epoch.value() / kEdgeSeconds;
    };
    sql::Scan scan(&source_, into->partial.get());
    for (auto first = piece.places.begin(); first != piece.places.end();) {
      const auto limit = std::find_if(first, piece.places.end(), [&](std::uint32_t place) {
        return part_of(place) != part_of(*first);
      });
      const std::span<const std::uint32_t> part(first, limit);
      first = limit;
      if (is_repeated_ && piece.is_whole && part.size() < piece.places.size()) {
        ASSIGN_OR_RETURN(const bool is_cached, AddCachedPart(part, into));
        if (is_cached) continue;
      }
      for (const std::uint32_t place : part) {
        ASSIGN_OR_RETURN(const bool is_here, AddChunk(task_.chunks[place], &scan, &into->counts));
        if (!is_here) into->missing.push_back(place);
      }
    }
    Count(scan, &into->counts);
    return OkStatus();
  }

  Status AddColumns(const ComputePiece& piece, Computed* into) {
    const OpenColumnFile& file = *piece.block->file;
    // An estimate of the scan's memory: vectors of the rows, and the parts, decompressed.
    constexpr std::size_t kBytesOfCell = 8;
    constexpr std::size_t kExpansion = 6;
    const std::size_t memory =
        piece.block->content->events() * kBytesOfCell * (source_.columns.size() + 1);
    Lease lease(limits_.budget);
    RETURN_IF_ERROR(lease.Cover(memory));
    std::optional<sql::ColumnScan> scan;
    std::uint64_t read_bytes = 0;
    const sql::ReadPart read = [&](const sql::FilePart& part) -> StatusOr<Bytes> {
      into->counts.bytes += part.size;
      read_bytes += part.size;
      RETURN_IF_ERROR(lease.Cover(memory + (read_bytes - scan->freed_bytes()) * kExpansion));
      return ReadWatch::During([&] { return file.Read(part); });
    };
    sql::ColumnScan& columns = scan.emplace(&source_, into->partial.get(), read);
    std::vector<std::uint32_t> asked = piece.in_block;
    if (asked.empty()) {
      asked.resize(piece.block->content->chunks.size());
      std::iota(asked.begin(), asked.end(), 0);
    }
    StatusOr<std::vector<std::uint32_t>> left = columns.Add(*piece.block->content, asked);
    if (!left.ok()) {
      RETURN_IF_ERROR(RemoveIfDamaged(file, left.status()));
      return AddEventsOfBlock(piece, asked, into);
    }
    for (const sql::ColumnScan::Lacking& field : columns.lacking()) {
      const std::vector<std::string>& parts = source_.columns[field.slot].path.parts;
      if (parts.empty() && !field.is_left_out) continue;
      into->counts.without_column.insert(parts.empty() ? "event"
                                                       : fmt::format("{}", fmt::join(parts, ".")));
    }
    ReportLacking(piece, columns, asked.size(), left->size());
    into->counts.chunks += asked.size() - left->size();
    into->counts.events += columns.events();
    return AddEventsOfBlock(piece, *left, into);
  }

  // Returns `error` unless the file is to blame for it.
  Status RemoveIfDamaged(const OpenColumnFile& file, const Status& error) const {
    const StatusCode code = error.code();
    if (code != StatusCode::kDataLoss && code != StatusCode::kUnavailable) return error;
    const HourName hour = {.bucket = task_.bucket, .hour = file.content().hour};
    LogWarning("columns of {}, hour {}: {}; rebuilding them", hour.bucket, hour.hour,
               Message(error));
    computer_->columns_->Remove(hour);
    return OkStatus();
  }

  // In the pieces that there are without columns: within one, two spellings of a name are an error.
  Status AddEventsOfBlock(const ComputePiece& piece, const std::vector<std::uint32_t>& chunks,
                          Computed* into) {
    const sql::ColumnBlock& block = *piece.block->content;
    const auto start_of = [&](std::uint32_t chunk) {
      return StartOfPiece(block.chunks[chunk].epoch, source_.times, task_.now_us);
    };
    for (auto chunk = chunks.begin(); chunk != chunks.end();) {
      sql::Scan scan(&source_, into->partial.get());
      const std::uint64_t start = start_of(*chunk);
      RETURN_IF_ERROR(Poll());
      for (; chunk != chunks.end() && start_of(*chunk) == start; ++chunk) {
        const ChunkInfo info = block.InfoOf(block.chunks[*chunk]);
        if (!sql::MayCount(source_, info.key)) continue;
        ASSIGN_OR_RETURN(const bool is_here, AddChunk(info, &scan, &into->counts));
        if (is_here) continue;
        if (piece.places.empty()) {
          into->hours.missing.push_back(info.key);
        } else {
          const auto at = std::ranges::lower_bound(piece.in_block, *chunk) - piece.in_block.begin();
          into->missing.push_back(piece.places[static_cast<std::size_t>(at)]);
        }
      }
      Count(scan, &into->counts);
    }
    return OkStatus();
  }

  // False: the chunk is not intact on this node.
  StatusOr<bool> AddChunk(const ChunkInfo& chunk, sql::Scan* scan, ComputeCounts* counts) {
    RETURN_IF_ERROR(Poll());
    const StatusOr<StoredChunk> stored = ReadWatch::During([&] {
      return computer_->store_->ReadChunk(
          {.partition = {}, .bucket = task_.bucket, .key = chunk.key});
    });
    if (!stored.ok() || stored->value_crc != chunk.value_crc) return false;
    const StatusOr<Bytes> events =
        computer_->opener_.Open(task_.bucket, chunk.key, stored->value.view());
    if (!events.ok()) return false;
    Lease lease(limits_.budget);
    RETURN_IF_ERROR(lease.Cover(events->size() + stored->value.size()));
    ++counts->chunks;
    counts->bytes += stored->value.size();
    RETURN_IF_ERROR(scan->Add(chunk.key, *events));
    return true;
  }

  void Join(Status status, Computed mine) {
    std::unique_lock lock(mutex_);
    if (status.ok() && status_.ok()) {
      if (all_.partial == nullptr) {
        all_ = std::move(mine);
      } else {
        status = Merge(std::move(mine), &all_);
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
    hours_.missing = std::move(all_.hours.missing);
    all_.hours = std::move(hours_);
    done_(std::move(all_));
  }

  ChunkComputer* const computer_;
  const ComputeTask task_;
  const sql::Query& source_;
  const Bytes fingerprint_;
  const Done done_;
  sql::Limits limits_;  // with Poll
  std::once_flag cut_;
  std::vector<ComputePiece> pieces_;
  ComputedHours hours_;
  bool is_repeated_ = false;
  bool are_fields_noted_ = false;              // all of them, so that a rebuilt block has them
  std::atomic<bool> has_large_blocks_{false};  // the result of one was not worth caching
  std::atomic<std::size_t> next_{0};
  std::atomic<bool> has_failed_{false};  // status_ has the error
  std::atomic<bool> ended_{false};
  std::mutex mutex_;
  std::size_t left_ = 1;  // threads that have not joined
  Status status_;
  Computed all_;
};

ChunkComputer::ChunkComputer(BucketStore* buckets, const Store* store, ColumnFiles* columns,
                             std::size_t threads, std::size_t cache_bytes)
    : store_(store), columns_(columns), width_(threads), opener_(buckets), cache_(cache_bytes) {}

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
        threads_.push_back(StartThread(WorkKind::kQueries, "query-compute", [this] { Loop(); }));
      }
      for (std::size_t i = 0; i < helpers; ++i) wake_.notify_one();
      return;
    }
  }
  job->Fail(Unavailable("the node is shutting down"));
}

void ChunkComputer::Loop() {
  reads_.AddThisThread();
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
