#include "server/query/column_files.h"

#include <algorithm>

#include "base/checksum.h"
#include "base/hash.h"
#include "base/log.h"

namespace carillon {
namespace {

constexpr std::string_view kEnding = ".columns";
constexpr std::string_view kTemporary = ".tmp";

// "events-481234.columns". nullopt: not made by NameOf.
std::string NameOf(const HourName& hour) {
  return fmt::format("{}-{}{}", hour.bucket, hour.hour, kEnding);
}
std::optional<HourName> HourOf(std::string_view name) {
  if (!name.ends_with(kEnding)) return std::nullopt;
  name.remove_suffix(kEnding.size());
  const std::size_t dash = name.rfind('-');
  if (dash == std::string_view::npos) return std::nullopt;
  const auto hour = ParseDecimal("hour", name.substr(dash + 1), UINT32_MAX);
  if (!hour.ok()) return std::nullopt;
  return HourName{.bucket = std::string(name.substr(0, dash)), .hour = *hour};
}

std::string FolderOf(const std::string& directory) {
  return directory + "/columns";
}

}  // namespace

StatusOr<std::shared_ptr<const OpenColumnFile>> OpenColumnFile::Open(FileSystem* files,
                                                                     const std::string& path) {
  std::shared_ptr<OpenColumnFile> opened(new OpenColumnFile);
  ASSIGN_OR_RETURN(opened->file_, files->OpenReadable(path));
  ASSIGN_OR_RETURN(const std::uint64_t size, opened->file_->Size());
  Bytes trailer(std::min<std::uint64_t>(size, sql::kColumnTrailerBytes), '\0');
  RETURN_IF_ERROR(
      opened->file_->ReadAt(size - trailer.size(), trailer.size(), trailer.data()).status());
  ASSIGN_OR_RETURN(const sql::FilePart part, sql::FindColumnDirectory(trailer, size));
  ASSIGN_OR_RETURN(const Bytes directory, opened->Read(part));
  ASSIGN_OR_RETURN(opened->content_, sql::DecodeColumnDirectory(directory, size));
  std::uint32_t block = 0;
  for (const sql::ColumnBlock& one : opened->content_.blocks) {
    for (std::uint32_t chunk = 0; chunk < one.chunks.size(); ++chunk) {
      opened->places_.emplace(one.chunks[chunk].key_hash, Place{.block = block, .chunk = chunk});
    }
    ++block;
    constexpr std::size_t kFieldBytes = 200;
    opened->memory_ += one.chunks.size() * 2 * (sizeof(one.chunks[0]) + sizeof(Place)) +
                       one.fields.size() * kFieldBytes;
  }
  return opened;
}

std::optional<OpenColumnFile::Place> OpenColumnFile::Find(std::uint64_t key_hash,
                                                          std::uint32_t value_crc) const {
  const auto found = places_.find(key_hash);
  if (found == places_.end()) return std::nullopt;
  const Place& place = found->second;
  const bool is_same = content_.blocks[place.block].chunks[place.chunk].value_crc == value_crc;
  return is_same ? std::optional(place) : std::nullopt;
}

StatusOr<Bytes> OpenColumnFile::Read(const sql::FilePart& part) const {
  Bytes bytes(part.size, '\0');
  ASSIGN_OR_RETURN(const std::size_t got, file_->ReadAt(part.offset, part.size, bytes.data()));
  if (got != part.size || Crc32c(bytes) != part.crc) {
    return DataLoss("{} bytes at {} of a column file are damaged", part.size, part.offset);
  }
  return bytes;
}

ColumnFiles::ColumnFiles(FileSystem* files, std::vector<std::string> directories)
    : files_(files), directories_(std::move(directories)) {
  for (const std::string& directory : directories_) Know(FolderOf(directory));
}

void ColumnFiles::Know(const std::string& folder) {
  const StatusOr<std::vector<std::string>> names = files_->List(folder);
  if (!names.ok()) return;
  for (const std::string& name : *names) {
    const std::string path = fmt::format("{}/{}", folder, name);
    const std::optional<HourName> hour = HourOf(name);
    const auto file = hour ? files_->OpenReadable(path) : Internal("nobody's");
    const auto size = file.ok() ? (*file)->Size() : StatusOr<std::uint64_t>(file.status());
    // An hour has two files after a crash between the new one and the end of the old one.
    const bool is_known = size.ok() && known_.emplace(*hour, Known{path, *size}).second;
    const bool is_in_the_way = hour ? size.ok() && !is_known : name.ends_with(kTemporary);
    if (is_in_the_way) (void)files_->Remove(path);  // best effort: the next start tries again
  }
}

std::shared_ptr<const OpenColumnFile> ColumnFiles::Find(const HourName& hour) {
  const std::lock_guard lock(mutex_);
  const auto known = known_.find(hour);
  if (known == known_.end()) return nullptr;
  const auto found = std::find_if(open_.begin(), open_.end(),
                                  [&](const Entry& entry) { return entry.hour == hour; });
  if (found != open_.end()) {
    open_.splice(open_.begin(), open_, found);
    return found->file;
  }
  auto opened = OpenColumnFile::Open(files_, known->second.path);
  if (opened.ok() &&
      ((*opened)->content().bucket != hour.bucket || (*opened)->content().hour != hour.hour)) {
    opened = DataLoss("the file belongs to another hour");
  }
  if (!opened.ok()) {
    const StatusCode code = opened.status().code();
    const bool is_lost = code == StatusCode::kDataLoss || code == StatusCode::kNotFound;
    LogWarning("{}: {}; {}", known->second.path, Message(opened.status()),
               is_lost ? "rebuilding the file" : "queries read the events instead");
    if (is_lost) RemoveKnown(hour);
    return nullptr;
  }
  open_.push_front({.hour = hour, .file = *opened});
  std::size_t memory = 0;
  for (auto entry = open_.begin(); entry != open_.end();) {
    memory += entry->file->memory();
    entry = memory > kOpenBytes && entry != open_.begin() ? open_.erase(entry) : std::next(entry);
  }
  return *std::move(opened);
}

void ColumnFiles::Remove(const HourName& hour) {
  const std::lock_guard lock(mutex_);
  RemoveKnown(hour);
}

void ColumnFiles::RemoveKnown(const HourName& hour) {
  const auto known = known_.find(hour);
  if (known == known_.end()) return;
  std::erase_if(open_, [&](const Entry& entry) { return entry.hour == hour; });
  (void)files_->Remove(known->second.path);  // best effort: the next start finds it again
  known_.erase(known);
}

void ColumnFiles::ForgetLost() {
  const std::lock_guard lock(mutex_);
  std::vector<HourName> lost;
  for (const auto& [hour, known] : known_) {
    if (!files_->Exists(known.path)) lost.push_back(hour);
  }
  for (const HourName& hour : lost) RemoveKnown(hour);
}

std::map<HourName, std::uint64_t> ColumnFiles::List() const {
  const std::lock_guard lock(mutex_);
  std::map<HourName, std::uint64_t> sizes;
  for (const auto& [hour, known] : known_) sizes.emplace_hint(sizes.end(), hour, known.size);
  return sizes;
}

std::uint64_t ColumnFiles::UsedOn(const std::string& directory) const {
  const std::lock_guard lock(mutex_);
  std::uint64_t used = 0;
  for (const auto& [hour, known] : known_) {
    used += known.path.starts_with(FolderOf(directory) + "/") ? known.size : 0;
  }
  return used;
}

std::uint64_t ColumnFiles::RoomFor(std::uint64_t percent, double min_free) const {
  constexpr double kMargin = 0.02;  // of the disk, so that columns go before new data is refused
  std::uint64_t used = 0;
  std::uint64_t share = 0;
  std::uint64_t free = 0;
  std::uint64_t lacking = 0;  // what new data needs of the room that files take
  for (const std::string& directory : directories_) {
    const std::uint64_t used_here = UsedOn(directory);
    used += used_here;
    const StatusOr<DiskSpace> space = files_->Space(directory);
    if (!space.ok()) continue;
    const auto reserve =
        static_cast<std::uint64_t>(static_cast<double>(space->total_bytes) * (min_free + kMargin));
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
  std::unique_ptr<Writer> writer(new Writer(this, hour, folder + "/" + NameOf(hour)));
  const std::string path = writer->path_ + std::string(kTemporary);
  if (files_->Exists(path)) RETURN_IF_ERROR(files_->Remove(path));
  ASSIGN_OR_RETURN(writer->file_, files_->Create(path));
  return writer;
}

ColumnFiles::Writer::~Writer() {
  if (file_ == nullptr) return;
  file_.reset();
  (void)all_->files_->Remove(path_ + std::string(kTemporary));  // best effort
}

Status ColumnFiles::Writer::Append(ByteSpan bytes) {
  const ByteSpan pieces[] = {bytes};
  RETURN_IF_ERROR(file_->WriteAt(size_, pieces));
  size_ += bytes.size();
  return OkStatus();
}

Status ColumnFiles::Writer::Finish(const sql::ColumnFile& content) {
  RETURN_IF_ERROR(Append(sql::EncodeColumnDirectory(content)));
  RETURN_IF_ERROR(file_->Close());
  const std::lock_guard lock(all_->mutex_);
  RETURN_IF_ERROR(all_->files_->Rename(path_ + std::string(kTemporary), path_));
  file_.reset();
  const auto last = all_->known_.find(hour_);
  const bool is_elsewhere = last != all_->known_.end() && last->second.path != path_;
  if (is_elsewhere) all_->RemoveKnown(hour_);
  std::erase_if(all_->open_, [&](const Entry& entry) { return entry.hour == hour_; });
  all_->known_[hour_] = {.path = path_, .size = size_};
  return OkStatus();
}

}  // namespace carillon
