#include "collector/tail/file_tailer.h"

#include <algorithm>
#include <deque>
#include <set>
#include <utility>

#include <fmt/ranges.h>

#include "base/checksum.h"
#include "base/process/log.h"
#include "collector/tail/tail_paths.h"

namespace carillon {
namespace {

constexpr Duration kSiblingsEvery = std::chrono::seconds(5);
constexpr Duration kSaveEvery = std::chrono::seconds(10);
constexpr Duration kMostLookWait = std::chrono::seconds(5);
constexpr Duration kLeastRetry = std::chrono::milliseconds(200);
constexpr Duration kWarnEvery = std::chrono::minutes(1);  // of a tail whose lines must wait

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
    for (const std::string& paths : tail.paths) patterns_.push_back({tail.name, paths});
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
  const std::size_t too_many = too_many_.size();
  std::set<std::string> unread;
  std::vector<SeenFile> seen;
  // A file that is truncated meanwhile may have been copied with its new content. Each repetition
  // closes a file.
  CheckOpenFiles();
  do {
    for (auto& [number, open] : open_) {
      open.is_read = open.is_read && open.limit == open.end;
      open.limit = open.end;
    }
    seen = ScanPatterns(patterns_, files_, &too_many_, &unread);
  } while (!CheckOpenFiles());
  for (const std::string& why : unread) {
    if (!unread_.contains(why)) LogWarning("tail: {}", why);
  }
  unread_ = std::move(unread);
  if (too_many_.size() > too_many) {
    LogWarning("tail: a pattern matches more than {} paths, and the rest is left out: {}",
               kMaxPathsOfPattern, fmt::join(too_many_, ", "));
  }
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
    open_.emplace(open.number, Open{.file = *std::move(file)});
  }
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
    if (!ReadChecked(number, kTailHeadBytes) || !size.ok()) continue;
    const std::optional<std::uint32_t> before = CrcBeforeOf(open.file, size->bytes);
    if (!before.has_value()) continue;
    open.checked = *size;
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

bool FileTailer::Save() {
  store_->Set(files_.state());
  const Status saved = store_->Save();
  if (!saved.ok()) LogWarning("tail: positions are not saved: {}", ToString(saved));
  return saved.ok();
}

// Whether there is more to be read at once.
bool FileTailer::Round() {
  std::vector<Batch> batches(tails_.size());
  for (std::size_t i = 0; i < tails_.size(); ++i) batches[i].tail = &tails_[i];
  const bool more = ReadAll(&batches);
  Send(&batches);
  for (Batch& batch : batches) Finish(&batch);
  return more;
}

// Begins behind the file that was the first to be left out the last time.
bool FileTailer::ReadAll(std::vector<Batch>* batches) {
  std::vector<std::uint64_t> numbers;
  for (auto entry = open_.lower_bound(next_); entry != open_.end(); ++entry) {
    numbers.push_back(entry->first);
  }
  for (auto entry = open_.begin(); entry != open_.lower_bound(next_); ++entry) {
    numbers.push_back(entry->first);
  }
  bool more = false;
  next_ = 0;
  for (const std::uint64_t number : numbers) {
    const TailOptions* tail = FindTail(tails_, files_.Find(number)->tail);
    Batch& batch = (*batches)[static_cast<std::size_t>(tail - tails_.data())];
    if (batch.bytes >= kBatchBytes || batch.events.size() >= LinesAtOnce(*tail)) {
      if (next_ == 0) next_ = number;
      more = true;
      continue;
    }
    more = ReadOne(number, &batch) || more;
  }
  std::uint64_t behind = 0;
  for (const auto& [number, open] : open_) {
    const std::uint64_t offset = files_.Find(number)->offset;
    behind += open.limit.size > offset ? open.limit.size - offset : 0;
  }
  counts_.behind = behind;
  return more;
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
  if ((open.is_read && !finishing) || open.limit.size <= file.offset) return false;
  const std::size_t before = BytesBefore(file.offset);
  const std::uint64_t rest = open.limit.size - file.offset;
  const std::size_t wanted =
      std::min<std::uint64_t>(rest, std::max(kReadBytes, batch->tail->max_line_bytes + 2));
  if (!ReadChecked(number, before + wanted)) return false;
  // Check misses a truncation if the file begins again with all that is known of it.
  if (CrcBeforeOf(open.file, open.limit.size) != open.limit.before) return false;
  const std::string_view fresh = std::string_view(block_).substr(before, wanted);
  const bool at_end = wanted == rest || fresh.size() < wanted;
  const bool more = TakeLines(number, fresh, at_end && finishing, at_end, batch) || !at_end;
  open.is_read = !more;
  return more;
}

// Whether it took as many lines as the batch had room for.
bool FileTailer::TakeLines(std::uint64_t number, std::string_view fresh, bool last, bool at_end,
                           Batch* batch) {
  const TailFile& file = *files_.Find(number);
  const TailOptions& tail = *batch->tail;
  const bool joins = IsOfContainer(tail.format);
  const std::size_t room = LinesAtOnce(tail) - batch->events.size();
  const CutOptions options{
      .max_line_bytes = joins ? kMaxTailLineBytes : tail.max_line_bytes,
      .max_lines = joins ? kMaxEventsInRequest : room,
      .last = last,
      .encoding = EncodingOf(file.offset == 0 ? fresh : std::string_view(file.head))};
  CutResult cut = CutLines(fresh, file.offset, file.in_cut_line, options);
  if (joins) {
    JoinLines(number, room, last, at_end, &cut, batch);
  } else {
    std::deque<std::string> utf8;
    if (options.encoding != TextEncoding::kBytes) {
      for (FileLine& line : cut.lines)
        line.text = utf8.emplace_back(ToUtf8(line.text, options.encoding));
    }
    if (tail.format == LineFormat::kLog) {
      AddLog(number, cut.lines, batch);
    } else {
      for (const FileLine& line : cut.lines) AddLine(number, line, line.cut, {}, batch);
    }
  }
  const bool is_full = joins ? batch->events.size() == LinesAtOnce(tail) : cut.lines.size() == room;
  if (cut.end == file.offset) return is_full;
  const std::size_t taken = cut.end - file.offset;
  batch->bytes += taken;
  batch->advances.push_back(files_.AfterReading(number, block_, taken, cut.in_cut_line));
  return is_full;
}

// Lines of a container: what is read ends behind the last one that is whole.
void FileTailer::JoinLines(std::uint64_t number, std::size_t room, bool last, bool at_end,
                           CutResult* cut, Batch* batch) {
  if (cut->lines.empty()) return;
  const std::uint64_t begin = files_.Find(number)->offset;
  ContainerJoiner::Options options{
      .max_line_bytes = batch->tail->max_line_bytes, .max_lines = room, .last = last};
  std::uint64_t end = begin;
  std::vector<ContainerLine> lines = joiner_.Join(cut->lines, options, &end);
  if (end == begin && !at_end) {  // the block is full of pieces
    options.last = true;
    lines = joiner_.Join(cut->lines, options, &end);
  }
  for (const ContainerLine& line : lines) {
    const LineOrigin origin{.time = line.time, .output = line.stream};
    AddLine(number, {.text = line.text, .end = line.end, .cut = line.cut}, line.rest_is_left_out,
            origin, batch);
  }
  if (end < cut->lines.back().end) {
    cut->end = end;
    cut->in_cut_line = false;
  }
}

void FileTailer::AddLog(std::uint64_t number, const std::vector<FileLine>& lines, Batch* batch) {
  const TailOptions& tail = *batch->tail;
  std::optional<LogJoiner>& joiner = open_.at(number).log;
  if (!joiner.has_value()) joiner.emplace(tail.log);
  const auto now = static_cast<std::int64_t>(WallSeconds(clock_->WallNow()));
  for (LogEvent& event : joiner->Join(lines, tail.max_line_bytes, now)) {
    const std::string id = IdOf(number, event.end, event.cut);
    reader_.Add(&event,
                {.stream = tail.stream, .path = files_.Find(number)->path, .host = host_, .id = id},
                &batch->events);
    if (!event.time_us.has_value()) ++counts_.no_json;
    if (event.cut) ++counts_.cut;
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

void FileTailer::AddLine(std::uint64_t number, const FileLine& line, bool rest_is_left_out,
                         LineOrigin origin, Batch* batch) {
  const std::string id = IdOf(number, line.end, rest_is_left_out);
  origin.format = batch->tail->format;
  origin.stream = batch->tail->stream;
  origin.path = files_.Find(number)->path;
  origin.host = host_;
  origin.id = id;
  if (!reader_.Add(line, origin, &batch->events)) ++counts_.no_json;
  if (line.cut) ++counts_.cut;
}

// Returns when all that is to be kept is kept, or is not.
void FileTailer::Send(std::vector<Batch>* batches) {
  for (Batch& batch : *batches) {
    if (batch.events.empty()) {
      store_->Advance(batch.advances);
      continue;
    }
    {
      const std::lock_guard lock(mutex_);
      ++under_way_;
    }
    // On the intake's thread, so that no event of the batch can leave the intake before.
    keep_(batch.tail->tenant, &batch.events, [this, &batch](EdgeOutcome outcome) {
      if (outcome.status.ok()) store_->Advance(batch.advances);
      batch.outcome = std::move(outcome);
      const std::lock_guard lock(mutex_);
      if (--under_way_ == 0) kept_.notify_all();
    });
  }
  std::unique_lock lock(mutex_);
  kept_.wait(lock, [this] { return under_way_ == 0; });
}

void FileTailer::Finish(Batch* batch) {
  const Status& status = batch->outcome.status;
  const std::size_t lines = batch->events.size();
  const auto careful = careful_.find(batch->tail->name);
  const bool never = status.code() == StatusCode::kInvalidArgument;
  if (status.ok() || (never && lines == 1)) {
    if (never) {
      LogWarning("tail: a line is left out: {}", ToString(status));
      store_->Advance(batch->advances);
    }
    for (const TailAdvance& advance : batch->advances) files_.Advance(advance, clock_->Now());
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
  LogPace& pace = retry_warnings_.try_emplace(batch->tail->name, 1, kWarnEvery).first->second;
  if (pace.Take(clock_->Now())) {
    LogWarning("tail: {}: tried again: {}", batch->tail->name, ToString(status));
  }
  retry_ = std::max(retry_, std::clamp(batch->outcome.retry_after, kLeastRetry, kMostRetry));
}

}  // namespace carillon
