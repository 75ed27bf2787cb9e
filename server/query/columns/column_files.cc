#include "server/query/columns/column_files.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/process/log.h"

namespace carillon {
namespace {

constexpr std::string_view kEnding = ".columns";
constexpr std::string_view kTemporary = ".tmp";
constexpr std::string_view kUsedFieldsName = "USED";
constexpr std::size_t kMaxUsedFieldsBytes = 16 << 20;

struct FileName {
  HourName hour;
  std::uint32_t number = 0;
};

// "events-481234.columns" for the number 0, else "events-481234.2.columns".
std::string NameOf(const HourName& hour, std::uint32_t number) {
  return fmt::format("{}-{}{}{}", hour.bucket, hour.hour,
                     number == 0 ? "" : fmt::format(".{}", number), kEnding);
}

// nullopt: not made by NameOf.
std::optional<FileName> ParseFileName(std::string_view name) {
  if (!name.ends_with(kEnding)) return std::nullopt;
  name.remove_suffix(kEnding.size());
  const std::size_t dash = name.rfind('-');
  if (dash == std::string_view::npos) return std::nullopt;
  const std::string_view numbers = name.substr(dash + 1);
  const std::size_t dot = numbers.find('.');
  const auto hour = ParseDecimal("hour", numbers.substr(0, dot), UINT32_MAX);
  const auto number = ParseDecimal(
      "number", dot == std::string_view::npos ? "0" : numbers.substr(dot + 1), INT32_MAX);
  if (!hour.ok() || !number.ok()) return std::nullopt;
  return FileName{.hour = {.bucket = std::string(name.substr(0, dash)), .hour = *hour},
                  .number = static_cast<std::uint32_t>(*number)};
}

std::string FolderOf(const std::string& directory) {
  return directory + "/columns";
}

// Without a sync: a torn file has a wrong crc.
Status WriteUsedFields(FileSystem* files, const std::string& folder, ByteSpan bytes) {
  const std::string path = fmt::format("{}/{}", folder, kUsedFieldsName);
  const std::string temporary = fmt::format("{}{}", path, kTemporary);
  RETURN_IF_ERROR(files->MakeDirectory(folder));
  if (files->Exists(temporary)) RETURN_IF_ERROR(files->Remove(temporary));
  ASSIGN_OR_RETURN(const auto file, files->Create(temporary));
  RETURN_IF_ERROR(file->WriteAt(0, {&bytes, 1}));
  RETURN_IF_ERROR(file->Close());
  return files->Rename(temporary, path);
}

}  // namespace

ColumnFiles::ColumnFiles(FileSystem* files, std::vector<std::string> directories,
                         std::size_t cache_bytes)
    : files_(files), directories_(std::move(directories)), cache_bytes_(cache_bytes) {
  for (const std::string& directory : directories_) Know(FolderOf(directory));
  (void)TotalBytes();  // the first sum
}

void ColumnFiles::SaveUsedFields() {
  const std::optional<Bytes> bytes = used_fields_.TakeChanges();
  if (!bytes) return;
  for (const std::string& directory : directories_) {
    if (WriteUsedFields(files_, FolderOf(directory), *bytes).ok()) return;
  }
}

void ColumnFiles::Know(const std::string& folder) {
  const StatusOr<std::vector<std::string>> names = files_->List(folder);
  if (!names.ok()) return;
  for (const std::string& name : *names) {
    const std::string path = fmt::format("{}/{}", folder, name);
    if (name == kUsedFieldsName) {
      used_fields_.Restore(ReadWholeFile(files_, path, kMaxUsedFieldsBytes).value_or(""));
    }
    const std::optional<FileName> parsed = ParseFileName(name);
    const auto file =
        parsed ? files_->OpenReadable(path) : Internal("not the name of a column file");
    const auto size = file.ok() ? (*file)->Size() : StatusOr<std::uint64_t>(file.status());
    // Two disks have the same name after a crash between the new file and the end of the old one.
    const bool is_known = parsed && size.ok() &&
                          known_[parsed->hour].emplace(parsed->number, File{path, *size}).second;
    const bool is_in_the_way = parsed ? size.ok() && !is_known : name.ends_with(kTemporary);
    if (is_in_the_way) (void)files_->Remove(path);  // best effort: the next start tries again
  }
}

StatusOr<std::shared_ptr<const HourColumns>> ColumnFiles::Open(const HourName& hour, Files* files) {
  HourColumns::Files opened;
  for (auto& [number, file] : *files) {
    std::shared_ptr<const OpenColumnFile> one = file.open.lock();
    if (one == nullptr) {
      auto read = OpenColumnFile::Open(files_, file.path, number);
      if (!read.ok()) return Annotate(read.status(), file.path);
      one = *std::move(read);
    }
    if (one->content().bucket != hour.bucket || one->content().hour != hour.hour) {
      return DataLoss("{}: the column file holds the data of another hour than its name says",
                      file.path);
    }
    file.open = one;
    opened.push_back(std::move(one));
  }
  return std::make_shared<const HourColumns>(std::move(opened));
}

std::shared_ptr<const HourColumns> ColumnFiles::Find(const HourName& hour) {
  const std::lock_guard lock(mutex_);
  const auto known = known_.find(hour);
  if (known == known_.end()) return nullptr;
  const auto found = std::ranges::find(open_, hour, &Entry::hour);
  if (found != open_.end() && found->is_current) {
    open_.splice(open_.begin(), open_, found);
    found->unused_since.reset();
    return found->columns;
  }
  auto opened = Open(hour, &known->second);
  if (found != open_.end()) open_.erase(found);
  if (!opened.ok()) {
    const StatusCode code = opened.status().code();
    const bool is_lost = code == StatusCode::kDataLoss || code == StatusCode::kNotFound;
    LogWarning("{}; {}", Message(opened.status()),
               is_lost ? "rebuilding the file" : "queries read the events instead");
    if (is_lost) {
      RemoveKnown(hour, nullptr);
      outdated_.insert(hour);
    }
    return nullptr;
  }
  open_.push_front({.hour = hour, .columns = *opened});
  std::size_t memory = 0;
  for (auto entry = open_.begin(); entry != open_.end();) {
    memory += entry->columns->memory();
    entry = memory > cache_bytes_ && entry != open_.begin() ? open_.erase(entry) : std::next(entry);
  }
  return *std::move(opened);
}

void ColumnFiles::Remove(const HourName& hour) {
  const std::lock_guard lock(mutex_);
  if (known_.contains(hour)) outdated_.insert(hour);
  RemoveKnown(hour, nullptr);
}

void ColumnFiles::Remove(const HourName& hour, const Numbers& numbers) {
  const std::lock_guard lock(mutex_);
  RemoveKnown(hour, &numbers);
}

void ColumnFiles::RemoveKnown(const HourName& hour, const Numbers* numbers) {
  const auto known = known_.find(hour);
  if (known == known_.end()) return;
  const std::size_t removed = std::erase_if(known->second, [&](const auto& file) {
    if (numbers != nullptr && !numbers->contains(file.first)) return false;
    (void)files_->Remove(file.second.path);  // best effort: the next start finds it again
    return true;
  });
  if (removed > 0) std::erase_if(open_, [&](const Entry& entry) { return entry.hour == hour; });
  if (known->second.empty()) known_.erase(known);
}

void ColumnFiles::ForgetLost() {
  constexpr std::size_t kHoursPerCall = 32;
  const std::lock_guard lock(mutex_);
  std::vector<HourName> lost;
  const auto is_lost = [this](const auto& file) { return !files_->Exists(file.second.path); };
  auto next = known_.upper_bound(checked_);
  for (std::size_t left = std::min(known_.size(), kHoursPerCall); left > 0; --left, ++next) {
    if (next == known_.end()) next = known_.begin();
    checked_ = next->first;
    if (std::ranges::any_of(next->second, is_lost)) lost.push_back(checked_);
  }
  for (const HourName& hour : lost) RemoveKnown(hour, nullptr);
}

void ColumnFiles::CloseUnused(Instant now) {
  constexpr auto kCloseAfter = std::chrono::minutes(20);
  const std::lock_guard lock(mutex_);
  for (Entry& entry : open_) entry.unused_since = entry.unused_since.value_or(now);
  std::erase_if(open_, [&](const Entry& entry) { return entry.unused_since <= now - kCloseAfter; });
}

void ColumnFiles::ReportOutdated(const HourName& hour) {
  const std::lock_guard lock(mutex_);
  if (known_.contains(hour)) outdated_.insert(hour);
}

void ColumnFiles::ReportLacking(const HourName& hour, const OpenColumnFile::Block& block) {
  const std::lock_guard lock(mutex_);
  const auto known = known_.find(hour);
  if (known == known_.end()) return;
  for (auto& [number, file] : known->second) {
    // Not by its number, which the file that replaces it may get.
    if (file.open.lock().get() != block.file) continue;
    if (file.lacking_blocks.insert(block.content->offset).second) outdated_.insert(hour);
  }
}

std::set<std::uint64_t> ColumnFiles::LackingBlocks(const HourName& hour,
                                                   std::uint32_t number) const {
  const std::lock_guard lock(mutex_);
  const auto known = known_.find(hour);
  if (known == known_.end() || !known->second.contains(number)) return {};
  return known->second.at(number).lacking_blocks;
}

std::set<HourName> ColumnFiles::LackingHours() const {
  const std::lock_guard lock(mutex_);
  const auto is_lacking = [](const auto& file) { return !file.second.lacking_blocks.empty(); };
  std::set<HourName> hours;
  for (const auto& [hour, files] : known_) {
    if (std::ranges::any_of(files, is_lacking)) hours.insert(hour);
  }
  return hours;
}

std::set<HourName> ColumnFiles::TakeOutdated() {
  const std::lock_guard lock(mutex_);
  return std::exchange(outdated_, {});
}

void ColumnFiles::ReportRead(const HourName& hour) {
  const std::scoped_lock lock(mutex_);
  read_.insert(hour);
}

std::set<HourName> ColumnFiles::TakeRead() {
  const std::scoped_lock lock(mutex_);
  return std::exchange(read_, {});
}

std::map<HourName, std::uint64_t> ColumnFiles::List() const {
  const std::lock_guard lock(mutex_);
  std::map<HourName, std::uint64_t> sizes;
  for (const auto& [hour, files] : known_) {
    std::uint64_t& size = sizes.emplace_hint(sizes.end(), hour, 0)->second;
    for (const auto& [number, file] : files) size += file.size;
  }
  return sizes;
}

std::uint64_t ColumnFiles::TotalBytes() const {
  const std::unique_lock lock(mutex_, std::try_to_lock);
  if (!lock.owns_lock()) return total_bytes_;
  std::uint64_t bytes = 0;
  for (const auto& [hour, files] : known_) {
    for (const auto& [number, file] : files) bytes += file.size;
  }
  return total_bytes_ = bytes;
}

std::uint64_t ColumnFiles::UsedOn(const std::string& directory) const {
  const std::string folder = FolderOf(directory) + "/";
  const std::lock_guard lock(mutex_);
  std::uint64_t used = 0;
  for (const auto& [hour, files] : known_) {
    for (const auto& [number, file] : files) used += file.path.starts_with(folder) ? file.size : 0;
  }
  return used;
}

std::uint64_t ColumnFiles::RoomFor(std::uint64_t percent, const SpaceGuard::Rules& limit) const {
  // Most files go before the node warns of a nearly full disk, and the rest before it is full.
  constexpr double kEarlyMargin = 0.1;
  constexpr double kLastMargin = 0.02;
  constexpr std::uint64_t kLastPercent = 10;
  return std::max(RoomBeside(percent, limit, kEarlyMargin),
                  RoomBeside(std::min(percent, kLastPercent), limit, kLastMargin));
}

std::uint64_t ColumnFiles::RoomBeside(std::uint64_t percent, const SpaceGuard::Rules& limit,
                                      double margin) const {
  std::uint64_t used = 0;
  std::uint64_t share = 0;
  std::uint64_t free = 0;
  std::uint64_t lacking = 0;  // what new data needs of the room that files take
  for (const std::string& directory : directories_) {
    const std::uint64_t used_here = UsedOn(directory);
    used += used_here;
    const StatusOr<DiskSpace> space = files_->Space(directory);
    if (!space.ok()) continue;
    const std::uint64_t reserve =
        SpaceGuard::KeptBytes(files_, directory, limit, *space) +
        static_cast<std::uint64_t>(static_cast<double>(space->total_bytes) * margin);
    share += space->total_bytes / 100 * percent;
    free += space->free_bytes - std::min(space->free_bytes, reserve);
    lacking += std::min(reserve - std::min(space->free_bytes, reserve), used_here);
  }
  return std::min(share, lacking > 0 ? used - lacking : used + free);
}

StatusOr<std::unique_ptr<ColumnFiles::Writer>> ColumnFiles::Write(const HourName& hour) {
  std::string folder;
  std::uint64_t most = 0;
  for (const std::string& directory : directories_) {
    const StatusOr<DiskSpace> space = files_->Space(directory);
    const bool is_emptier = space.ok() && space->free_bytes > most;
    if (!is_emptier || !files_->MakeDirectory(FolderOf(directory)).ok()) continue;
    folder = FolderOf(directory);
    most = space->free_bytes;
  }
  if (folder.empty()) return Unavailable("no disk is available for column files");
  std::unique_ptr<Writer> writer(new Writer(this, hour, folder));
  if (files_->Exists(writer->temporary_)) RETURN_IF_ERROR(files_->Remove(writer->temporary_));
  ASSIGN_OR_RETURN(writer->file_, files_->Create(writer->temporary_));
  return writer;
}

ColumnFiles::Writer::Writer(ColumnFiles* all, HourName hour, std::string folder)
    : all_(all),
      hour_(std::move(hour)),
      folder_(std::move(folder)),
      temporary_(fmt::format("{}/{}{}", folder_, NameOf(hour_, 0), kTemporary)) {}

ColumnFiles::Writer::~Writer() {
  if (file_ == nullptr) return;
  file_.reset();
  (void)all_->files_->Remove(temporary_);  // best effort
}

Status ColumnFiles::Writer::Append(ByteSpan bytes) {
  const ByteSpan pieces[] = {bytes};
  RETURN_IF_ERROR(file_->WriteAt(size_, pieces));
  size_ += bytes.size();
  return OkStatus();
}

Status ColumnFiles::Writer::Finish(const sql::ColumnFile& content, const Numbers& replaced) {
  RETURN_IF_ERROR(Append(sql::EncodeColumnDirectory(content)));
  RETURN_IF_ERROR(file_->Close());
  const std::lock_guard lock(all_->mutex_);
  all_->RemoveKnown(hour_, &replaced);
  const auto others = all_->known_.find(hour_);
  const std::uint32_t number =
      others == all_->known_.end() ? 0 : others->second.rbegin()->first + 1;
  const std::string path = fmt::format("{}/{}", folder_, NameOf(hour_, number));
  RETURN_IF_ERROR(all_->files_->Rename(temporary_, path));
  file_.reset();
  all_->known_[hour_][number] = {.path = path, .size = size_};
  const auto open = std::ranges::find(all_->open_, hour_, &Entry::hour);
  if (open != all_->open_.end()) open->is_current = false;
  return OkStatus();
}

}  // namespace carillon
