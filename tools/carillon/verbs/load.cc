#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>
#include <set>
#include <thread>

#include "base/chunk/chunk_rewrite.h"
#include "base/hash.h"
#include "base/model/bucket_edges.h"
#include "base/process/machine_name.h"
#include "base/text/units.h"
#include "client/read/client_bucket_store.h"
#include "client/retry.h"
#include "client/second_writer.h"
#include "ring/changes/bucket_change.h"
#include "tools/carillon/output/progress.h"
#include "tools/carillon/stop_signal.h"
#include "tools/carillon/verbs/cell_writers.h"
#include "tools/carillon/verbs/load_input.h"
#include "tools/carillon/verbs/load_options.h"
#include "tools/carillon/verbs/load_pipe.h"
#include "tools/carillon/verbs/load_preview.h"
#include "tools/carillon/verbs/load_summary.h"
#include "tools/carillon/verbs/repeated_commits.h"
#include "tools/carillon/verbs/verbs.h"
#include "tools/load/loader.h"
#include "tools/load/reject_file.h"
#include "tools/load/stored_before.h"

namespace carillon {
namespace {

// Events that would expire while they are on their way are not worth it.
constexpr std::uint64_t kTtlMarginSeconds = 30;
// How long events of a pipe may wait to be stored: while nothing comes, and while more does.
constexpr auto kIdleFlush = std::chrono::seconds(1);
constexpr auto kBusyFlush = std::chrono::seconds(5);
// How often the load of a pipe reads the bucket's properties, while lines come.
constexpr auto kBucketRefresh = std::chrono::seconds(1);
// Of a pipe: the size of each of its two reject files, and the pause between further rejects that
// are printed.
constexpr std::uint64_t kPipeRejectBytes = std::uint64_t{32} << 20;
constexpr auto kShowRejectEvery = std::chrono::minutes(10);
// Between two looks whether another load of an input has ended; inputs that are locked at once.
constexpr auto kLockPoll = std::chrono::milliseconds(100);
constexpr std::size_t kMaxLocked = 256;

const VerbText kLoadText = {
    .name = "load",
    .group = kForSending,
    .description = "Load events from JSON, tables (CSV), and logs",
    .examples =
        "Events are stored unchanged, under their time, type, and subtype.\n"
        "In a type or subtype, spaces and signs other than '.' and '-' become '_'. It is cut at "
        "64.\n"
        "The format, the time, and the types of a table's columns are decided once for each file,\n"
        "from its first megabyte, and printed. --dry-run shows the result and stores nothing.\n"
        "A row of a table becomes an object with the names of its columns. A line of a log\n"
        "becomes an object of type access or log; lines without a time join the line before.\n"
        "Inputs may be compressed with gzip, zstd, bzip2, xz, lz4, tar, and zip.\n"
        "A directory stands for the files that carillon export wrote to it. Events that were\n"
        "exported with --with-key get their second, dc, cell, type, and subtype back.\n"
        "--shift-to now reads the inputs twice (a pipe is spooled to a temporary file); it\n"
        "moves the seconds that events are filed under, not the times inside them.\n"
        "Lines that cannot be loaded are kept in the reject file, and the exit code is 3.\n"
        "An input that cannot be read to its end does not keep the others from being loaded.\n"
        "A pipe's events are stored within seconds; Ctrl-C ends a load and stores what was read.\n"
        "While a pipe is open, the load waits for an unreachable cluster; --timeout limits that.\n"
        "A file can be loaded again, after an interruption or when it has grown: only new lines "
        "are\n"
        "stored. A file that was moved, or is read from another host, counts as new, unless\n"
        "--source gives its old name. A file whose beginning has changed is loaded again. Every\n"
        "line is stored again with --shift-to or --time now, and from standard input without\n"
        "--source.\n\n"
        "  carillon load events.ndjson.zst\n"
        "  tail -F app.log | carillon load -\n"
        "  carillon load --shift-to now access.log other.log.gz\n"
        "  carillon load --dry-run --type order orders.csv\n"
        "  carillon load --pattern '(?P<level>\\w+) %{TIME} (?P<message>.*)' app.log\n"
        "  carillon load --time-field /properties/time --time-format unix_ms \\\n"
        "      --type-field /properties/type quakes.json\n"
        "  carillon load --time-field /date --time-format 'strptime:%Y/%m/%d %H:%M' \\\n"
        "      --type flight --subtype-field /origin flights.json\n"
        "  carillon load --time-field /time,/created_at --zone Europe/Berlin orders.ndjson\n"
        "  carillon load --time now --type-field /event webhooks.ndjson",
};

// One run over all inputs.
class LoadRun {
 public:
  LoadRun(Session* session, const LoadOptions& options, LoadPlan plan)
      : session_(session),
        options_(options),
        plan_(std::move(plan)),
        start_(SystemClock().Now()),
        terminal_(IsTerminal(2) && !session->json()) {}

  Outcome Run() {
    ASSIGN_OR_RETURN(const NamedBucket bucket, FindBucket());
    RETURN_IF_ERROR(CheckOpen(bucket.name, bucket.properties));
    bucket_ = bucket.name;
    properties_ = bucket.properties;
    bucket_read_at_ = SystemClock().Now();
    ASSIGN_OR_RETURN(const LoadFiles files, ListLoadFiles(options_.files));
    for (const std::string& file : files.paths) {
      ASSIGN_OR_RETURN(LoadInput input, LoadInput::Prepare(file, options_.shifts()));
      total_bytes_ += input.size_bytes();
      inputs_.push_back(std::move(input));
    }
    const std::optional<int> pipe = inputs_.size() == 1 ? inputs_[0].OpenPipe() : std::nullopt;
    RETURN_IF_ERROR(Connect(bucket, /*is_endless=*/pipe && !options_.has_timeout));
    stop_.emplace(StopSignal::Exit::kWhenDone);  // lines from a pipe cannot be read again
    if (options_.shifts()) RETURN_IF_ERROR(FindShift());
    writer_ = std::make_unique<CellWriters>(client_, WriterOptions(pipe.has_value()));
    if (pipe) Watch(*pipe);
    const Status loaded = LoadAll();
    if (pipe_) pipe_->Close();
    const Status finished = FinishWrites();  // also after an error: what was taken is kept
    writer_->Leave(finished, Now());
    for (const std::string& line : repeated_->DescribeRefill()) Report(bucket_, line, &warnings_);
    stored_before_ -= std::min(stored_before_, repeated_->lost_events());
    EraseProgress();
    PrintSummary(loaded.ok() ? finished : loaded, /*stopped=*/MustEnd() || !finished.ok());
    RETURN_IF_ERROR(finished);
    RETURN_IF_ERROR(loaded);
    const std::uint64_t left_out = counts_.bad + counts_.expired + writer_->stats().expired_events;
    return left_out == 0 && !files.lacks_some ? ExitCode::kDone : ExitCode::kPartial;
  }

 private:
  StatusOr<NamedBucket> FindBucket() {
    StatusOr<NamedBucket> bucket = session_->FindBucket();
    session_->BePatient();
    if (bucket.status().code() != StatusCode::kUnavailable) return bucket;
    PrintError(fmt::format("{}; waiting for it until --timeout ({} s)", Message(bucket.status()),
                           session_->options.timeout));
    return session_->FindBucket();
  }

  // An endless client retries until a PipeWatch ends that.
  Status Connect(const NamedBucket& bucket, bool is_endless) {
    ASSIGN_OR_RETURN(client_, session_->client());
    if (is_endless) {
      ASSIGN_OR_RETURN(ClientOptions patient, session_->MakeClientOptions());
      timeout_ = std::exchange(patient.timeout, PipeWatch::kEndless);
      ASSIGN_OR_RETURN(pipe_client_, Client::Connect(std::move(patient)));
      client_ = pipe_client_.get();
    }
    opener_.emplace(&store_.emplace(client_));
    ASSIGN_OR_RETURN(Catalog* const catalog, session_->catalog());
    repeated_.emplace(client_, catalog, bucket_, bucket.edges.value_or(BucketEdges()));
    return OkStatus();
  }

  // Waits until all events that were read are committed.
  Status FinishWrites() {
    RETURN_IF_ERROR(writer_->Finish());
    return repeated_->Flush();
  }

  void Watch(int pipe) {
    const auto acknowledged = [this] {
      const SecondWriterStats stats = writer_->stats();
      return stats.chunks + stats.seconds;
    };
    pipe_.emplace(PipeWatch::Options{.pipe = pipe,
                                     .timeout = timeout_,
                                     .is_stopped = [this] { return stop_->IsRaised(); },
                                     .acknowledged = acknowledged,
                                     .retries = [this] { return client_->counters().retries; }});
  }

  // Before each read of an input, and while one waits.
  Status HandleRead(bool live, bool idle) {
    if (stop_->IsRaised()) return Unavailable("stopped");
    RETURN_IF_ERROR(writer_status_);
    if (writer_ != nullptr) {
      RETURN_IF_ERROR(writer_status_ = live ? FlushIfDue(idle) : writer_->HandleFileRead());
      RETURN_IF_ERROR(writer_status_ = repeated_->FlushIfFull());
    }
    if (idle) {
      pipe_time_.HandlePause();
      if (rejects_ != nullptr) rejects_->Flush();
      return OkStatus();
    }
    if (pipe_ && pipe_->IsOpen()) RETURN_IF_ERROR(writer_status_ = FollowBucket());
    SetRules();  // last: the calls above may have waited for days
    return OkStatus();
  }

  Status FlushIfDue(bool idle) {
    const Instant now = SystemClock().Now();
    if (counts_.events == flushed_events_) flushed_ = now;
    const bool is_due = now - flushed_ >= (idle ? Duration(kIdleFlush) : Duration(kBusyFlush));
    if (!writer_->HandlePipeRead(Now()) && !is_due) return OkStatus();
    flushed_events_ = counts_.events;
    flushed_ = now;
    ASSIGN_OR_RETURN(const std::optional<Epoch> held, held_.Find(writer_->SecondsToSeal()));
    RETURN_IF_ERROR(writer_->FinishAndSeal(held));
    RETURN_IF_ERROR(repeated_->Flush());
    const std::uint64_t lost = writer_->stats().expired_events;
    if (const std::uint64_t before = std::exchange(lost_events_, lost); lost > before) {
      PrintWarning(fmt::format("lost {} that left the ttl of bucket {} while waiting to be stored",
                               Counted(lost - before, "event"), bucket_));
    }
    return OkStatus();
  }

  // If the bucket is gone or cannot be listed, the next write reports why.
  Status FollowBucket() {
    if (SystemClock().Now() - bucket_read_at_ < kBucketRefresh) return OkStatus();
    const std::optional<NamedBucket> found = client_->FindBucket(bucket_).value_or(std::nullopt);
    bucket_read_at_ = SystemClock().Now();
    if (!found || IsClosed(found->properties)) return OkStatus();
    const BucketProperties before = std::exchange(properties_, found->properties);
    const bool is_same = before.max_chunk_bytes == properties_.max_chunk_bytes &&
                         before.quota_bytes_per_second == properties_.quota_bytes_per_second;
    return is_same ? OkStatus() : writer_->Reopen(WriterOptions(/*for_pipe=*/true));
  }

  // Sets all that depends on the time or on the bucket.
  void SetRules() {
    const Epoch now = Now();
    rules_.oldest =
        EdgesOf({.ttl_seconds = properties_.ttl_seconds}, now.value()).ShownFor(kTtlMarginSeconds);
    rules_.newest = Epoch{now.value() + options_.max_future};
    rules_.max_chunk_bytes = properties_.max_chunk_bytes;
    rules_.strict = options_.strict;
    if (pipe_ && reader_ != nullptr) reader_->SetPresent(now, pipe_time_.At(now));
  }

  SecondWriterOptions WriterOptions(bool for_pipe) {
    SecondWriterOptions writer;
    writer.bucket = bucket_;
    writer.dc = options_.dc;
    if (std::ranges::contains(inputs_, 0U, &LoadInput::size_bytes)) {
      const std::string what =
          options_.source.empty() ? options_.type.value_or("") : options_.source;
      writer.name = DefaultWriterName("load", MachineName(), {what, options_.cell});
    }
    writer.max_chunk_bytes = properties_.max_chunk_bytes;
    // Sparse seconds must fill the batches of several nodes. A quota would refuse most of so many.
    writer.max_in_flight = properties_.quota_bytes_per_second == 0 ? 2048 : 128;
    writer.dictionaries = options_.dictionaries == "on";
    writer.wait_for_dictionaries = true;
    writer.skips_expired = for_pipe;
    writer.take_over = std::bind_front(&RepeatedCommits::TakeOver, &*repeated_);
    return writer;
  }

  void ForEachFile(const LoadInput& input, const FileVisitor& visit) {
    const bool live = input.size_bytes() == 0 && !options_.shifts();
    input.ForEachFile(
        plan_, [=, this](bool idle) { return HandleRead(live, idle); }, visit);
  }

  Status FindShift() {
    std::optional<Epoch> newest;
    for (const LoadInput& input : inputs_) {
      Status status;
      ForEachFile(input, [&](const std::string& file, StatusOr<InputReader*> reader) {
        if (reader.ok() && !(*reader)->plan().refusal.ok()) return true;  // the load reports it
        const StatusOr<std::optional<Epoch>> found =
            reader.ok() ? FindNewest(*reader) : reader.status();
        if (!found.ok()) status = Annotate(found.status(), input.NameOf(file));
        newest = std::max(newest, found.value_or(std::nullopt));
        return found.ok();
      });
      RETURN_IF_ERROR(status);
    }
    if (newest.has_value()) {
      rules_.shift_seconds =
          static_cast<std::int64_t>(Now().value()) - static_cast<std::int64_t>(newest->value());
    }
    return OkStatus();
  }

  Status LoadAll() {
    for (LoadInput& input : inputs_) {
      LoadOne(&input);
      position_before_ += input.size_bytes();
      if (!MustEnd()) continue;
      if (!stop_->IsRaised()) break;
      return Cancelled("{}: stopped after line {}; the lines up to there are stored", input.path(),
                       counts_.line);
    }
    return failures_.last();
  }

  bool MustEnd() const {
    return !failures_.last().ok() && (stop_->IsRaised() || !writer_status_.ok() || options_.strict);
  }

  void LoadOne(LoadInput* input) {
    std::string source = options_.source.empty() ? input->Name() : options_.source;
    if (!plan_.same_times) source.clear();
    if (const Status locked = source.empty() ? OkStatus() : Lock(input); !locked.ok()) {
      return failures_.Add(input->path(), locked);
    }
    bool is_first = true;
    ForEachFile(*input, [&](const std::string& file, StatusOr<InputReader*> reader) {
      // The first file goes by the name of its archive, however that is packed.
      const bool is_named = !std::exchange(is_first, false) && !source.empty();
      const std::string name = input->NameOf(file);
      failures_.Add(name, reader.ok() ? LoadFile(*input, name,
                                                 is_named ? source + ':' + file : source, *reader)
                                      : reader.status());
      return !MustEnd();
    });
  }

  // Prints a decision or a warning, or keeps it for the summary in JSON.
  void Report(const std::string& name, const std::string& text, std::vector<std::string>* kept) {
    const std::string line = fmt::format("{}: {}", name, text);
    if (session_->json()) return kept->push_back(line);
    EraseProgress();
    PrintError(line);
  }

  // `source_name` is empty if what is read of the file cannot be recognized.
  Status LoadFile(const LoadInput& input, const std::string& name, const std::string& source_name,
                  InputReader* reader) {
    // The many files of an export are all alike.
    const std::string& decision = reader->plan().description;
    if (!decision.empty() && std::exchange(decision_, decision) != decision) {
      Report(name, decision, &decisions_);
    }
    RETURN_IF_ERROR(reader->plan().refusal);
    identity_ = identities_.Of(source_name, reader->head());
    repeated_->BeginInput(identity_.source, input.ChangedAt().value_or(Now().value()));
    has_other_forms_ = reader->plan().format == InputFormat::kCsv || reader->plan().log.has_value();
    // The lists have what was loaded of it a moment ago.
    if (identity_.source != 0 && !sources_.insert(identity_.source).second) {
      RETURN_IF_ERROR(writer_status_ = FinishWrites());
    }
    if (rejects_ == nullptr || options_.reject.empty()) {
      // Inputs of one name, in different folders, share it.
      const std::string path =
          options_.reject.empty() ? DefaultRejectPath(input.path()) : options_.reject;
      rejects_ = std::make_unique<RejectFile>(path, !reject_paths_.insert(path).second);
      if (pipe_) rejects_->RotateAt(kPipeRejectBytes);
    }
    befores_.clear();
    const LoadSinks sinks{
        [&](const InputEvent& event) { return writer_status_ = Add(event); },
        [&](const InputEvent& event, const Status& why) { return Reject(name, event, why); },
        [&](const LoadCounts& counts, std::uint64_t position) { Draw(counts, position); }};
    counts_.line = 0;
    reader_ = reader;
    SetRules();
    Status loaded = Load(reader, rules_, sinks, &counts_);
    reader_ = nullptr;
    for (const std::string& warning : reader->Warnings()) Report(name, warning, &warnings_);
    // Ctrl-C can stop a file inside a stored chunk, whose first lines are then still buffered.
    const bool flushes = loaded.ok() || !stop_->IsRaised() || input.size_bytes() == 0;
    for (auto& [cell, before] : befores_) {
      if (flushes && writer_status_.ok()) writer_status_ = before.Flush();
      stored_before_ += before.events();
    }
    if (loaded.ok()) loaded = writer_status_;
    if (rejects_->count() > 0 && rejects_->path() != reject_path_) {
      reject_path_ = rejects_->path();
      ++reject_files_;
    }
    if (options_.reject.empty() && !rejects_->Close().ok()) rejects_lost_ = true;
    return loaded;
  }

  Status Add(const InputEvent& event) {
    const EventPlace& place = event.place;
    cell_.first = place.dc.empty() ? std::string_view(options_.dc) : place.dc;
    cell_.second = place.cell.empty() ? std::string_view(options_.cell) : place.cell;
    if (identity_.source != 0) {
      writer_->NoteRead(cell_.first, place.epoch);
      return BeforeOf(cell_).Add(event.record, place, event.text);
    }
    ASSIGN_OR_RETURN(SecondWriter* const writer, writer_->Of(cell_, place.epoch));
    return writer->Add(place.epoch, place.type, place.subtype, event.text);
  }

  StoredBefore& BeforeOf(const DcAndCell& cell) {
    if (const auto found = befores_.find(cell); found != befores_.end()) return found->second;
    return befores_.emplace(cell, MakeBefore(cell)).first->second;
  }

  StoredBefore MakeBefore(const DcAndCell& cell) {
    const auto key_of = [cell](const EventPlace& place, std::uint64_t number) {
      return ChunkKey{
          place.epoch, cell.first, cell.second, std::string(place.type), std::string(place.subtype),
          number};
    };
    const auto list = [this, cell](EpochRange range) { return List(cell, range); };
    const StoredBefore::Read read = [this, key_of](const EventPlace& place, std::uint64_t number) {
      return ReadLinesOf(key_of(place, number));
    };
    const auto restore = [this, key_of](const EventPlace& place, std::uint64_t number,
                                        ByteSpan lines) -> Status {
      const ChunkKey key = key_of(place, number);
      ASSIGN_OR_RETURN(const bool is_refill, repeated_->RefillRemainder(key, lines));
      if (is_refill) return OkStatus();
      return RestoreChunk(&*opener_, bucket_, key, lines, rules_.max_chunk_bytes).status();
    };
    const auto confirm = [this, key_of](const EventPlace& place, ChunkInfo chunk,
                                        const std::vector<std::uint64_t>& removed, ByteSpan lines) {
      chunk.key = key_of(place, chunk.key.number);
      return repeated_->Add(chunk, removed, lines);
    };
    const auto store = [this, cell](const EventOrigin& origin, const EventPlace& place,
                                    std::string_view json) -> Status {
      ASSIGN_OR_RETURN(SecondWriter* const writer, writer_->Of(cell, place.epoch));
      return writer->AddFrom(origin, place.epoch, place.type, place.subtype, json);
    };
    return {identity_, list, has_other_forms_ ? read : nullptr, restore, confirm, store};
  }

  // Two loads of one file at once would both store what neither finds in the lists. An input stays
  // locked until what was read of it is acknowledged.
  Status Lock(LoadInput* input) {
    if (locked_.size() < kMaxLocked && input->TryLock()) {
      locked_.push_back(input);
      return OkStatus();
    }
    RETURN_IF_ERROR(writer_status_ = FinishWrites());
    for (LoadInput* done : std::exchange(locked_, {})) done->Unlock();
    for (bool told = false; !input->TryLock(); std::this_thread::sleep_for(kLockPoll)) {
      if (stop_->IsRaised()) return Cancelled("stopped");
      if (!std::exchange(told, true)) {
        PrintError(
            fmt::format("{}: waiting for another load of this file to finish", input->path()));
      }
    }
    locked_.push_back(input);
    return OkStatus();
  }

  StatusOr<SecondsPage> List(const DcAndCell& cell, EpochRange range) {
    const ListQuery query{.bucket = bucket_,
                          .range = range,
                          .filter = {.dc = cell.first, .cell = cell.second},
                          .handles_partial = true};
    StatusOr<SecondsPage> page = client_->ListSeconds(query);
    if (page.ok() && page->partial && !std::exchange(met_partial_list_, true)) {
      Report(bucket_,
             "too few nodes answer to list all events: lines that an earlier load stored may be "
             "stored again",
             &warnings_);
    }
    if (page.ok()) return page;
    return Annotate(page.status(),
                    "cannot check which lines an earlier load stored (standard input is loaded "
                    "without this check)");
  }

  // Empty: the chunk is gone, or holds no events that this user can read.
  StatusOr<Bytes> ReadLinesOf(const ChunkKey& key) {
    StatusOr<Bytes> lines = client_->GetChunk(bucket_, key);
    if (lines.ok()) lines = opener_->Open(bucket_, key, *lines);
    if (lines.ok() || IsRetryable(lines.status())) return lines;
    if (lines.status().code() == StatusCode::kPermissionDenied && !std::exchange(is_blind_, true)) {
      Report(bucket_,
             "without the read permission, lines that an earlier load converted to different JSON "
             "are not recognized, and are stored again",
             &warnings_);
    }
    return Bytes();
  }

  Status Reject(const std::string& name, const InputEvent& event, const Status& why) {
    const bool is_early = ++rejected_ <= kMaxShownRejects;
    if (is_early || (pipe_ && SystemClock().Now() - reject_shown_at_ >= kShowRejectEvery)) {
      reject_shown_at_ = SystemClock().Now();
      EraseProgress();
      PrintError(DescribeReject(name, event, why) +
                 (is_early ? "" : fmt::format(" ({} rejected so far)", FormatCount(rejected_))));
    }
    const Status kept = rejects_->Add(event.source);
    if (!kept.ok() && !std::exchange(rejects_lost_, true)) {
      PrintError(fmt::format("{}: rejected lines are not kept", Explain(kept)));
    }
    return OkStatus();
  }

  double Elapsed() const {
    return std::chrono::duration<double>(SystemClock().Now() - start_).count();
  }

  void Draw(const LoadCounts& counts, std::uint64_t position) {
    if (!terminal_ || !pacer_.IsDue(SystemClock().Now()) || !MayDrawProgress()) return;
    const LoadProgress progress{counts, position_before_ + position, total_bytes_, Elapsed()};
    std::fprintf(stderr, "\r\033[K%s", FormatProgress(progress).c_str());
  }
  void EraseProgress() const {
    if (terminal_ && MayDrawProgress()) std::fputs("\r\033[K", stderr);
  }

  void PrintSummary(const Status& status, bool stopped) const {
    const LoadSummary summary{.counts = counts_,
                              .stats = writer_->stats(),
                              .seconds = Elapsed(),
                              .stored_before = stored_before_,
                              .decisions = decisions_,
                              .warnings = warnings_,
                              .reject_path = reject_path_,
                              .reject_files = reject_files_,
                              .rejects_lost = rejects_lost_,
                              .rejects_rotated = rejects_ != nullptr && rejects_->rotations() > 0,
                              .ok = status.ok(),
                              .stopped = stopped};
    if (session_->json()) {
      std::fprintf(stderr, "%s\n", LoadSummaryJson(summary).c_str());
      return;
    }
    PrintError(LoadSummaryText(summary));
    WarnOfLocalTimes(options_, counts_);
  }

  Session* const session_;
  const LoadOptions& options_;
  const LoadPlan plan_;
  const Instant start_;
  const bool terminal_;
  LoadRules rules_;
  std::vector<LoadInput> inputs_;
  std::optional<StopSignal> stop_;  // while inputs are read
  std::unique_ptr<Client> pipe_client_;
  Client* client_ = nullptr;
  std::optional<Duration> timeout_;  // the default of --timeout, which pipe_client_ lacks
  std::string bucket_;
  BucketProperties properties_;
  Instant bucket_read_at_;
  std::optional<ClientBucketStore> store_;
  std::optional<ChunkOpener> opener_;
  std::optional<RepeatedCommits> repeated_;
  std::unique_ptr<CellWriters> writer_;
  std::optional<PipeWatch> pipe_;  // if the only input is a pipe
  PipeTime pipe_time_{options_.time};
  InputReader* reader_ = nullptr;              // while a file is loaded
  DcAndCell cell_;                             // of the last event
  std::map<DcAndCell, StoredBefore> befores_;  // of the current input
  HeldSeconds held_{&befores_};
  InputIdentities identities_{MachineName()};
  InputIdentity identity_;           // of the current file
  bool has_other_forms_ = false;     // of the current file: see stored_form.h
  std::set<std::uint64_t> sources_;  // that were begun
  std::vector<LoadInput*> locked_;
  std::uint64_t stored_before_ = 0;
  Status writer_status_;
  Instant flushed_;
  std::uint64_t flushed_events_ = 0;
  std::uint64_t lost_events_ = 0;  // that have been reported
  std::unique_ptr<RejectFile> rejects_;
  std::set<std::string> reject_paths_;
  std::string reject_path_;  // of the last input that has some
  std::uint64_t reject_files_ = 0;
  bool rejects_lost_ = false;
  bool met_partial_list_ = false;
  bool is_blind_ = false;  // the user may not read chunks, and has been warned
  LoadFailures failures_;
  std::string decision_;                // the last one
  std::vector<std::string> decisions_;  // for the summary in JSON
  std::vector<std::string> warnings_;   // likewise
  LoadCounts counts_;
  DrawPacer pacer_;
  std::uint64_t rejected_ = 0;
  Instant reject_shown_at_;
  std::uint64_t total_bytes_ = 0;
  std::uint64_t position_before_ = 0;  // of the files before this one
};

Outcome RunLoad(Session* session, const LoadOptions& options) {
  ASSIGN_OR_USAGE(LoadPlan plan, MakePlan(options, Now()));
  if (options.dry_run) return PreviewLoad(options, plan);
  return LoadRun(session, options, std::move(plan)).Run();
}

}  // namespace

void AddLoad(CommandParser* parser, Session* session) {
  auto options = std::make_shared<LoadOptions>();
  Command verb = parser->root().AddVerb(kLoadText);
  AddLoadOptions(&verb, options.get());
  verb.OnRun([=] {
    options->has_timeout = parser->IsGiven("--timeout");
    return RunLoad(session, *options);
  });
}

}  // namespace carillon
