#include "collector/tail/file_tailer.h"

#include <algorithm>
#include <deque>
#include <set>
#include <utility>

#include "base/checksum.h"
#include "base/process/log.h"
#include "base/text/units.h"
#include "collector/tail/tail_paths.h"

namespace carillon {
namespace {

constexpr Duration kSiblingsEvery = std::chrono::seconds(5);
constexpr Duration kSaveEvery = std::chrono::seconds(10);
constexpr Duration kMostLookWait = std::chrono::seconds(5);
constexpr Duration kLeastRetry = std::chrono::milliseconds(200);
constexpr Duration kWarnEvery = std::chrono::minutes(1);  // of a tail whose lines must wait

// A file that appears with more was not begun a moment ago, but moved or copied here.
constexpr std::uint64_t kMaxNewFileBytes = std::uint64_t{64} << 10;
// Lines behind the place where a file ended so lately were written in the present.
constexpr Duration kPresentLasts = std::chrono::seconds(10);
constexpr Duration kZoneErrorLasts = std::chrono::hours(1);

std::set<std::string> NamesOf(const std::vector<TailOptions>& tails, bool from_end_only) {
  std::set<std::string> names;
  for (const TailOptions& tail : tails) {
    if (tail.from_end || !from_end_only) names.insert(tail.name);
  }
  return names;
}

const TailOptions* FindTail(const std::vector<TailOptions>& tails, const std::string& name) {
  const auto found = std::find_if(tails.begin(), tails.end(),
                                  [&](const TailOptions& tail) { return tail.name == name; });
  return found == tails.end() ? nullptr : &*found;
}

std::optional<std::uint64_t> SizeOf(const OpenFile& file) {
  const auto size = file.Look();
  return size.ok() ? std::optional(size->bytes) : std::nullopt;
}

// Whether the bytes behind the last newline of `text` may be all that their writer had to say. A
// runtime ends each line, and a buffered writer stops within an object of JSON.
bool MayBeWholeLine(LineFormat format, std::string_view text) {
  if (IsOfContainer(format)) return false;
  const std::string_view line = text.substr(text.rfind('\n') + 1);
  JsonDocument document;
  return !line.starts_with('{') || document.Parse(line).ok();
}

}  // namespace

FileTailer::FileTailer(std::vector<TailOptions> tails, std::string host, TailStore* store,
                       KeepLines keep, const Clock* clock)
    : tails_(std::move(tails)),
      host_(std::move(host)),
      store_(store),
      keep_(std::move(keep)),
      clock_(clock),
      files_(store->state(), NamesOf(tails_, false), NamesOf(tails_, true)),
      packed_(store->directory()) {
  for (const TailOptions& tail : tails_) {
    for (const std::string& paths : tail.paths) {
      patterns_.push_back({tail.name, paths, tail.excluded});
    }
  }
}

FileTailer::~FileTailer() {
  Stop();
}

void FileTailer::Start() {
  thread_.Start([this] { Loop(); });
}

void FileTailer::Stop() {
  if (!thread_.is_running()) return;
  thread_.Stop();
  for (const auto& [number, open] : open_) Release(number);
  (void)Save();  // best effort: what it does not say is read out of the intake
}

void FileTailer::Loop() {
  Duration wait{0};
  while (thread_.Pause(wait)) wait = Poll();
}

Duration FileTailer::Poll() {
  const Instant now = clock_->Now();
  if (IsLookDue(now)) {
    const bool siblings = now >= siblings_at_;
    if (Look(siblings)) Look(false);  // a file is read after a look that found it open
    looked_ = now;
    look_at_ = now + std::clamp(kLookShare * (clock_->Now() - now), kPollEvery, kMostLookWait);
    if (siblings) siblings_at_ = now + kSiblingsEvery;
  }
  // Nothing is read of a file before its number, its first bytes, and its copies are on the disk.
  if (files_.TakeChanged() || now >= save_at_) {
    const bool saved = Save();
    save_at_ = saved ? now + kSaveEvery : now;
    if (!saved) return kMostRetry;
  }
  const bool more = Round();
  const Duration retry = std::exchange(retry_, Duration(0));
  return more && retry == Duration(0) ? Duration(0) : std::max(kPollEvery, retry);
}

bool FileTailer::IsLookDue(Instant now) const {
  if (now < look_at_) return false;
  if (open_.size() <= kFewFiles || now - looked_ >= kLookEvery) return true;
  return std::ranges::any_of(open_, [](const auto& entry) {
    const auto size = entry.second.file.Look();
    return !size.ok() || *size != entry.second.checked;
  });
}

// Of one that is packed its content.
StatusOr<OpenFile> FileTailer::OpenSeen(const std::string& path, const FileIdentity& identity) {
  if (packed_.Find(identity) != nullptr) return packed_.Take(identity);
  return OpenFile::Open(path, identity);
}

TailContents FileTailer::Contents() {
  TailContents contents;
  contents.crc_before = [this](const SeenFile& seen,
                               std::uint64_t offset) -> std::optional<std::uint32_t> {
    if (const OpenFile* unpacked = packed_.Find(seen.identity); unpacked != nullptr) {
      return CrcBeforeOf(*unpacked, offset);
    }
    const auto file = OpenFile::Open(seen.path, seen.identity);
    return file.ok() ? CrcBeforeOf(*file, offset) : std::nullopt;
  };
  contents.compare = [this](const SeenFile& seen, const TailFile& known) {
    const auto one = OpenFile::Open(seen.path, seen.identity);
    if (!one.ok()) return Comparison{};
    const auto open = open_.find(known.number);
    if (open != open_.end()) return CompareFiles(*one, seen.size, open->second.file, known);
    const auto other = OpenFile::Open(known.path, known.identity);
    return other.ok() ? CompareFiles(*one, seen.size, *other, known) : Comparison{};
  };
  return contents;
}

// Whether it has opened a file.
bool FileTailer::Look(bool siblings) {
  ScanNotes notes;
  std::vector<SeenFile> seen;
  // A file that is truncated meanwhile may have been copied with its new content. Each repetition
  // closes a file.
  CheckOpenFiles();
  do {
    for (auto& [number, open] : open_) {
      open.is_read = open.is_read && open.limit == open.end;
      open.limit = open.end;
    }
    seen = ScanPatterns(patterns_, files_, &notes);
  } while (!CheckOpenFiles());
  TellErrors(std::move(notes));
  if (siblings) {
    for (SeenFile& one : ScanSiblings(files_, &packed_)) seen.push_back(std::move(one));
  }
  const std::size_t were_open = open_.size();
  std::vector<OpenTailFile> opens;
  files_.Look(clock_->Now(), seen, Contents(), &opens);
  for (const OpenTailFile& open : opens) {
    auto file = OpenSeen(open.path, open.identity);
    if (!file.ok()) {
      LogWarning("tail: {}", ToString(file.status()));
      files_.HandleNotOpen(open.number, clock_->Now());
      continue;
    }
    const std::uint64_t size = SizeOf(*file).value_or(0);
    Open& opened =
        open_.emplace(open.number, Open{.file = *std::move(file), .served = round_}).first->second;
    if (!has_looked_ && files_.Find(open.number)->offset == 0) opened.old_bytes = size;
    if (has_looked_ && size <= kMaxNewFileBytes) opened.read_to_end_at = clock_->Now();
  }
  has_looked_ = true;
  packed_.Clear(files_.Missed());
  TellNotes();
  counts_.files = open_.size();
  return open_.size() > were_open;
}

// False: a file was truncated or has failed, and is closed.
bool FileTailer::CheckOpenFiles() {
  const std::size_t were_open = open_.size();
  for (auto next = open_.begin(); next != open_.end();) {
    auto& [number, open] = *next++;
    const auto size = open.file.Look();
    if (size.ok() && *size == open.checked) continue;
    // After a truncation, the lines that wait may be in no file.
    if (open.held && CrcBeforeOf(open.file, open.held->end.size) != open.held->end.before) {
      Release(number);
    }
    if (!ReadChecked(number, kTailHeadBytes) || !size.ok()) continue;
    const std::optional<std::uint32_t> before = CrcBeforeOf(open.file, size->bytes);
    if (!before.has_value()) continue;
    open.checked = *size;
    open.changed_at = clock_->Now();
    open.is_quiet = false;
    open.end = {.size = size->bytes, .before = *before};
  }
  return open_.size() == were_open;
}

// Into block_, from TailFiles::ReadFrom on. False: the file was truncated or has failed, and is
// closed.
bool FileTailer::ReadChecked(std::uint64_t number, std::size_t wanted) {
  const OpenFile& file = open_.at(number).file;
  const std::uint64_t from = files_.ReadFrom(number);
  Status read = file.Read(from, std::max(wanted, kTailHeadBytes), &block_);
  // A truncation in the middle of the read joins old bytes to new ones.
  std::string again;
  if (read.ok()) read = file.Read(from, std::min(block_.size(), kTailHeadBytes), &again);
  if (again != std::string_view(block_).substr(0, kTailHeadBytes)) block_.clear();
  if (read.ok() && files_.Check(number, block_, clock_->Now())) return true;
  if (read.ok()) {
    ++counts_.replaced;
  } else {
    LogWarning("tail: {}: {}", files_.Find(number)->path, ToString(read));
    files_.HandleNotOpen(number, clock_->Now());
  }
  open_.erase(number);
  return false;
}

void FileTailer::TellNotes() {
  for (const std::string& note : files_.TakeNotes()) LogInfo("tail: {}", note);
  for (const std::string& note : packed_.TakeNotes()) LogWarning("tail: {}", note);
  counts_.too_many = files_.too_many();
  counts_.copies = files_.copies();
  counts_.lost = files_.forgotten();
  counts_.packed = packed_.unread();
}

// The log has each note once, when it appears.
void FileTailer::TellErrors(ScanNotes notes) {
  for (const std::string& why : notes.errors) {
    if (!scanned_.errors.contains(why)) LogWarning("tail: {}", why);
  }
  for (const std::string& why : notes.unmatched) {
    if (!scanned_.unmatched.contains(why)) LogWarning("tail: {}", why);
  }
  scanned_ = std::move(notes);
  std::vector<std::string> all(scanned_.errors.begin(), scanned_.errors.end());
  for (const auto& [tail, why] : refused_) {
    all.push_back(fmt::format("the lines of the tail '{}' cannot be stored: {}", tail, why));
  }
  for (const auto& [tail, error] : zone_errors_) {
    if (clock_->Now() - error.second > kZoneErrorLasts) continue;
    all.push_back(
        fmt::format("the times of the tail '{}' are {} {} the present, so new lines are moved "
                    "there, and others "
                    "are not: set its `zone`",
                    tail, FormatSeconds(static_cast<double>(std::abs(error.first))),
                    error.first > 0 ? "behind" : "ahead of"));
  }
  errors_.Set(std::move(all));
}

bool FileTailer::Save() {
  store_->Set(files_.state());
  const Status saved = store_->Save();
  if (!saved.ok()) LogWarning("tail: the read positions are not saved: {}", ToString(saved));
  return saved.ok();
}

std::size_t FileTailer::LinesAtOnce(const TailOptions& tail) const {
  return careful_.contains(tail.name) ? 1 : kMaxEventsInRequest;
}

bool FileTailer::ReadOne(std::uint64_t number, Batch* batch) {
  Open& open = open_.at(number);
  const TailFile& file = *files_.Find(number);
  // A file that has grown since the look is not finished.
  const bool finishing = files_.IsFinishing(number) && open.limit.size == SizeOf(open.file);
  if (finishing && files_.IsRead(number, open.limit.size)) {
    files_.Close(number);
    open_.erase(number);
    return false;
  }
  const bool is_due = open.held.has_value() && clock_->Now() >= open.held->until;
  const bool is_quiet = open.limit == open.end && looked_ - open.changed_at >= kUnendedLineWait;
  const bool has_become_quiet = !std::exchange(open.is_quiet, is_quiet) && is_quiet;
  const bool has_news = !open.is_read || finishing || is_due || has_become_quiet;
  if (!has_news || open.limit.size <= file.offset) {
    if (open.limit == open.end) open.read_to_end_at = clock_->Now();
    return false;
  }
  const std::size_t before = BytesBefore(file.offset);
  const std::uint64_t rest = open.limit.size - file.offset;
  const std::size_t wanted =
      std::min<std::uint64_t>(rest, std::max(kReadBytes, batch->tail->max_line_bytes + 2));
  if (!ReadChecked(number, before + wanted)) return false;
  // Check misses a truncation if the file begins again with all that is known of it.
  if (CrcBeforeOf(open.file, open.limit.size) != open.limit.before) return false;
  const std::string_view fresh = std::string_view(block_).substr(before, wanted);
  const bool at_end = wanted == rest || fresh.size() < wanted;
  const bool is_final = finishing || (is_quiet && MayBeWholeLine(batch->tail->format, fresh));
  const Sequel sequel = !at_end ? Sequel::kMore : is_final ? Sequel::kNothing : Sequel::kUnknown;
  const bool more = TakeLines(number, fresh, sequel, batch);
  open.is_read = !more;
  if (!more) open.read_to_end_at = looked_;
  NoteZoneError(*batch->tail);
  return more;
}

// Whether there is more to be read at once. A batch has less than twice LinesAtOnce events.
bool FileTailer::TakeLines(std::uint64_t number, std::string_view fresh, Sequel sequel,
                           Batch* batch) {
  const TailFile& file = *files_.Find(number);
  const TailOptions& tail = *batch->tail;
  const bool joins = IsOfContainer(tail.format);
  const CutOptions options{
      .max_line_bytes = joins ? kMaxTailLineBytes : tail.max_line_bytes,
      .max_lines = joins ? kMaxEventsInRequest : LinesAtOnce(tail),
      .last = sequel == Sequel::kNothing,
      .encoding = EncodingOf(file.offset == 0 ? fresh : std::string_view(file.head))};
  CutResult cut = CutLines(fresh, file.offset, file.in_cut_line, options);
  std::deque<std::string> utf8;
  if (!joins && options.encoding != TextEncoding::kBytes) {
    for (FileLine& line : cut.lines) {
      line.text = utf8.emplace_back(ToUtf8(line.text, options.encoding));
    }
  }
  if (cut.lines.size() == options.max_lines) sequel = Sequel::kMore;
  const std::optional<Held>& held = open_.at(number).held;
  const bool is_due = held && held->end.size == cut.end && clock_->Now() >= held->until;
  if (sequel == Sequel::kUnknown && is_due) sequel = Sequel::kNotSoon;
  Taken taken = AddEvents(number, cut, sequel, batch);
  if (taken.end == file.offset && sequel == Sequel::kMore) {  // the block is full of one event
    taken = AddEvents(number, cut, Sequel::kNothing, batch);
  }
  Hold(number, taken, cut.end);
  if (taken.end > file.offset) {
    const std::size_t bytes = taken.end - file.offset;
    batch->bytes += bytes;
    batch->advances.push_back(files_.AfterReading(number, block_, bytes, taken.in_cut_line));
  }
  return sequel == Sequel::kMore || batch->events.size() >= LinesAtOnce(tail);
}

// Notes that the lines between `taken` and `end` wait. Each new line prolongs the wait.
void FileTailer::Hold(std::uint64_t number, const Taken& taken, std::uint64_t end) {
  std::optional<Held>& held = open_.at(number).held;
  if (taken.wait == Duration(0)) return held.reset();
  const Instant until = held && held->end.size == end ? held->until : clock_->Now() + taken.wait;
  const std::uint64_t first = taken.end - BytesBefore(taken.end);
  std::string block = block_.substr(first - files_.ReadFrom(number), end - first);
  const std::uint32_t before =
      Crc32c(std::string_view(block).substr(end - BytesBefore(end) - first));
  held = Held{.end = {.size = end, .before = before},
              .until = until,
              .from = taken.end,
              .block = std::move(block)};
}

// Keeps the lines that wait, without reading the file again.
void FileTailer::Release(std::uint64_t number) {
  std::optional<Held> held = std::exchange(open_.at(number).held, std::nullopt);
  const TailFile& file = *files_.Find(number);
  if (!held.has_value() || held->from != file.offset) return;  // earlier lines are not kept yet
  block_ = std::move(held->block);
  std::vector<Batch> batches(1);
  Batch& batch = batches.front();
  batch.tail = FindTail(tails_, file.tail);
  TakeLines(number, std::string_view(block_).substr(BytesBefore(file.offset)), Sequel::kNotSoon,
            &batch);
  Send(&batches);
  Finish(&batch);
}

bool FileTailer::Flushes(Sequel sequel, const TailOptions& tail) const {
  return sequel == Sequel::kNotSoon || sequel == Sequel::kNothing || careful_.contains(tail.name);
}

FileTailer::Taken FileTailer::AddEvents(std::uint64_t number, const CutResult& cut, Sequel sequel,
                                        Batch* batch) {
  const Taken all{.end = cut.end, .in_cut_line = cut.in_cut_line};
  if (cut.lines.empty()) return all;
  const TailOptions& tail = *batch->tail;
  const bool flush = Flushes(sequel, tail);
  Taken taken;
  if (IsOfContainer(tail.format)) {
    taken = AddContainerLines(number, cut, sequel, batch);
  } else if (tail.format == LineFormat::kLog) {
    taken = AddLog(number, cut.lines, flush, batch);
  } else {
    std::vector<StreamLine> lines;
    lines.reserve(cut.lines.size());
    for (const FileLine& line : cut.lines) {
      lines.push_back({.text = line.text,
                       .first_end = line.end,
                       .end = line.end,
                       .cut = line.cut,
                       .rest_is_left_out = line.cut});
    }
    taken = AddLines(number, lines, flush, batch);
  }
  return taken.end == cut.lines.back().end ? all : taken;
}

// What is taken ends behind the last line that is whole.
FileTailer::Taken FileTailer::AddContainerLines(std::uint64_t number, const CutResult& cut,
                                                Sequel sequel, Batch* batch) {
  const ContainerJoiner::Options options{.max_line_bytes = batch->tail->max_line_bytes,
                                         .max_lines = LinesAtOnce(*batch->tail),
                                         .last = sequel == Sequel::kNothing};
  std::uint64_t end = files_.Find(number)->offset;
  const std::vector<ContainerLine> whole = open_.at(number).pieces.Join(cut.lines, options, &end);
  std::vector<StreamLine> lines;
  lines.reserve(whole.size());
  for (const ContainerLine& line : whole) {
    lines.push_back({.text = line.text,
                     .stream = line.stream,
                     .time = line.time,
                     .time_us = line.time_us,
                     .first_end = line.first_end,
                     .end = line.end,
                     .cut = line.cut,
                     .rest_is_left_out = line.rest_is_left_out});
  }
  const Taken taken = AddLines(number, lines, Flushes(sequel, *batch->tail), batch);
  // Empty lines may follow the last event.
  return taken.wait == Duration(0) && end > taken.end ? Taken{.end = end} : taken;
}

FileTailer::Taken FileTailer::AddLines(std::uint64_t number, const std::vector<StreamLine>& lines,
                                       bool flush, Batch* batch) {
  const TailOptions& tail = *batch->tail;
  const TailFile& file = *files_.Find(number);
  LineOrigin origin = OriginOf(number, tail);
  if (IsOfContainer(tail.format)) origin.names = ContainerNamesOf(file.path);
  if (tail.log.time_format.zone.has_value()) {
    std::optional<TimeReader>& times = open_.at(number).times;
    origin.local_times = times.has_value() ? &*times : &times.emplace(tail.log.time_format);
    origin.local_times->set_written(static_cast<std::int64_t>(WallSeconds(clock_->WallNow())));
  }
  const JoinedLines joined =
      JoinTraces(lines, {.max_bytes = tail.max_line_bytes, .flush = flush, .rule = tail.join});
  Taken taken{.end = file.offset, .in_cut_line = file.in_cut_line, .wait = joined.wait};
  for (const StreamLine& event : joined.events) {
    const std::string id = IdOf(number, event.end, event.rest_is_left_out);
    origin.id = id;
    origin.is_new = event.end > open_.at(number).old_bytes;
    if (reader_.Add(event, origin, &batch->events) == LineResult::kNoJson) ++counts_.no_json;
    if (event.cut) ++counts_.cut;
    if (event.end > taken.end) taken = {event.end, event.rest_is_left_out, joined.wait};
  }
  return taken;
}

FileTailer::Taken FileTailer::AddLog(std::uint64_t number, const std::vector<FileLine>& lines,
                                     bool flush, Batch* batch) {
  const TailOptions& tail = *batch->tail;
  const TailFile& file = *files_.Find(number);
  std::optional<LogJoiner>& joiner = open_.at(number).log;
  if (!joiner.has_value()) joiner.emplace(tail.log);
  const auto now = static_cast<std::int64_t>(WallSeconds(clock_->WallNow()));
  JoinedLog joined = joiner->Join(
      lines, {.max_bytes = tail.max_line_bytes, .flush = flush, .rule = tail.join}, now);
  Taken taken{.end = file.offset, .in_cut_line = file.in_cut_line, .wait = joined.wait};
  LineOrigin origin = OriginOf(number, tail);
  for (LogEvent& event : joined.events) {
    const std::string id = IdOf(number, event.end, event.cut);
    origin.id = id;
    origin.is_new = event.end > open_.at(number).old_bytes;
    reader_.Add(&event, origin, &batch->events);
    if (!event.time_us.has_value()) ++counts_.no_json;
    if (event.cut) ++counts_.cut;
    taken = {event.end, event.cut, joined.wait};
  }
  return taken;
}

LineOrigin FileTailer::OriginOf(std::uint64_t number, const TailOptions& tail) const {
  LineOrigin origin{.format = tail.format,
                    .stream = tail.stream,
                    .path = files_.Find(number)->path,
                    .host = host_};
  const std::optional<Instant> ended_at = open_.at(number).read_to_end_at;
  if (ended_at && clock_->Now() - *ended_at <= kPresentLasts) {
    origin.present_us = clock_->WallNow().time_since_epoch() / std::chrono::microseconds(1);
  }
  return origin;
}

void FileTailer::NoteZoneError(const TailOptions& tail) {
  if (const std::int64_t seconds = reader_.TakeZoneError(); seconds != 0) {
    zone_errors_[tail.name] = {seconds, clock_->Now()};
  }
}

// `rest_is_left_out`: at the line's end stands the rest of it, which is no line.
std::string FileTailer::IdOf(std::uint64_t number, std::uint64_t end, bool rest_is_left_out) const {
  const std::string_view block(block_);
  const std::size_t before = BytesBefore(end);
  const std::uint64_t first = files_.ReadFrom(number);
  return TailEventId(files_.state().salt,
                     {.number = number,
                      .end = end,
                      .before = Crc32c(block.substr(end - before - first, before)),
                      .cut = rest_is_left_out});
}

void FileTailer::Finish(Batch* batch) {
  const Status& status = batch->outcome.status;
  const std::size_t lines = batch->events.size();
  const auto careful = careful_.find(batch->tail->name);
  const bool never = status.code() == StatusCode::kInvalidArgument;
  refused_.erase(batch->tail->name);
  if (batch->outcome.key_missing) refused_[batch->tail->name] = Message(status);
  if (status.ok() || (never && lines == 1)) {
    if (never) {
      LogWarning("tail: a line is left out: {}", ToString(status));
      store_->Advance(batch->advances);
    }
    for (const TailAdvance& advance : batch->advances) {
      files_.Advance(advance, clock_->Now());
      open_.at(advance.number).served = round_;
    }
    counts_.lines += never ? 0 : lines - batch->events.rejected();
    counts_.refused += never ? 1 : batch->events.rejected();
    counts_.bytes += batch->bytes;
    if (careful != careful_.end() && lines > 0 && --careful->second == 0) careful_.erase(careful);
    return;
  }
  for (const TailAdvance& advance : batch->advances) open_.at(advance.number).is_read = false;
  if (never) {
    careful_[batch->tail->name] = lines;
    return;
  }
  if (status.code() == StatusCode::kResourceExhausted) ++counts_.over_quota;
  LogPace& pace = retry_warnings_.try_emplace(batch->tail->name, 1, kWarnEvery).first->second;
  if (pace.Take(clock_->Now())) {
    LogWarning("tail: {}: cannot store its lines, retrying: {}", batch->tail->name,
               ToString(status));
  }
  retry_ = std::max(retry_, std::clamp(batch->outcome.retry_after, kLeastRetry, kMostRetry));
}

}  // namespace carillon
