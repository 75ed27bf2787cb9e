#include "collector/archive/archiver.h"

#include <algorithm>
#include <climits>
#include <utility>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/process/log.h"
#include "base/random.h"
#include "base/time/backoff.h"
#include "feed/services/exports/export_directory.h"

namespace carillon {
namespace {

constexpr std::uint64_t kSegmentBytes = std::uint64_t{64} << 20;
constexpr Duration kLookEvery = std::chrono::seconds(1);
constexpr Duration kFirstPause = std::chrono::milliseconds(250);
constexpr Duration kLongestPause = std::chrono::minutes(1);
constexpr char kDestinationFile[] = "DESTINATION";
constexpr char kNameFile[] = "NAME";
constexpr std::string_view kNameMagic = "CRLNARN1";

// What a file's name can have, of a host's.
std::string PlainName(std::string host) {
  constexpr std::size_t kLongest = 40;
  for (char& c : host) {
    const bool is_plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                          (c >= '0' && c <= '9') || c == '-' || c == '_';
    if (!is_plain) c = '_';
  }
  return host.substr(0, kLongest);
}

// Empty: none was kept, or it is damaged.
std::string ReadName(FileSystem* files, const std::string& path) {
  const StatusOr<Bytes> bytes = ReadWholeFile(files, path, 1 << 12);
  if (!bytes.ok()) return "";
  Decoder decoder(*bytes);
  if (decoder.Take(kNameMagic.size()) != kNameMagic) return "";
  const std::string name(decoder.String());
  const std::size_t covered = bytes->size() - decoder.remaining();
  const bool is_whole =
      decoder.Fixed<std::uint32_t>() == Crc32c(ByteSpan(*bytes).substr(0, covered));
  return is_whole && decoder.Done() ? name : "";
}

// The same for as long as the directory lives, and no other directory's.
StatusOr<std::string> KeepName(FileSystem* files, const std::string& directory,
                               const std::string& host) {
  std::string name = ReadName(files, directory + "/" + kNameFile);
  if (!name.empty()) return name;
  name = fmt::format("{}.{:08x}", PlainName(host), RandomSeed() & UINT32_MAX);
  Bytes bytes(kNameMagic);
  PutString(&bytes, name);
  PutFixed(&bytes, Crc32c(bytes));
  RETURN_IF_ERROR(ReplaceFile(files, directory, kNameFile, bytes));
  return name;
}

}  // namespace

StatusOr<std::unique_ptr<Archiver>> Archiver::Open(ArchiverOptions options,
                                                   std::unique_ptr<Destination> destination) {
  std::unique_ptr<Archiver> archiver(new Archiver(std::move(options)));
  archiver->destination_ = std::move(destination);
  RETURN_IF_ERROR(archiver->OpenFiles());
  archiver->thread_.Start([self = archiver.get()] { self->Loop(); });
  return archiver;
}

Status Archiver::OpenFiles() {
  FileSystem* const files = options_.files;
  const std::string& directory = options_.directory;
  const std::string windows = directory + "/windows";
  RETURN_IF_ERROR(files->MakeDirectory(windows));
  ASSIGN_OR_RETURN(lock_, files->Lock(directory + "/LOCK"));
  RETURN_IF_ERROR(files->SyncDirectory(directory));
  ASSIGN_OR_RETURN(log_, ArchiveLog::Open({.files = files,
                                           .directory = directory,
                                           .clock = options_.clock,
                                           .seed = RandomSeed(),
                                           .segment_bytes = kSegmentBytes,
                                           .allocate_bytes = kSegmentBytes / 16},
                                          options_.spare_bytes));
  ASSIGN_OR_RETURN(std::string name, KeepName(files, directory, options_.host));
  records_ = std::make_unique<WindowRecords>(files, windows);
  writer_ = std::make_unique<WindowWriter>(WindowWriterOptions{.log = log_.get(),
                                                               .records = records_.get(),
                                                               .destination = destination_.get(),
                                                               .window = options_.window,
                                                               .source = std::move(name),
                                                               .decode = options_.decode});
  return OkStatus();
}

// The spool remembers the destination in which it has seen files. Users move files away to ship
// them, so a blank directory is no error.
void Archiver::WarnOfBlankDirectory() {
  const std::string path = options_.directory + "/" + kDestinationFile;
  const bool is_known = ReadWholeFile(options_.files, path, PATH_MAX).value_or("") == place();
  const StatusOr<bool> is_blank = IsBlankDirectory(destination_.get());
  if (!is_blank.ok() || is_known != *is_blank) return;
  if (*is_blank) {
    LogWarning(
        "archive: the earlier files have gone from {}; unless they were moved, check that the disk "
        "is mounted",
        place());
  }
  // Best effort: only the warning depends on the file.
  (void)ReplaceFile(options_.files, options_.directory, kDestinationFile, *is_blank ? "" : place());
}

Archiver::~Archiver() {
  Stop();
}

void Archiver::Stop() {
  thread_.mailbox()->Close();
  if (destination_ != nullptr) destination_->Stop();
  thread_.Stop();
}

ArchiverStats Archiver::stats() const {
  ArchiverStats stats{
      .files = writer_->files(), .events = writer_->events(), .left_out = log_->left_out()};
  const std::uint64_t now = WallSeconds(options_.clock->WallNow());
  if (const auto oldest = log_->oldest()) {
    stats.oldest = std::chrono::seconds(now - std::min(*oldest, now));
  }
  const std::lock_guard lock(mutex_);
  stats.failures = failures_;
  stats.trouble = trouble_;
  return stats;
}

Status Archiver::Drain(Duration grace) {
  thread_.Post({});
  const bool is_done = is_drained_.wait_for(grace) == std::future_status::ready;
  Stop();
  return is_done ? OkStatus() : DeadlineExceeded("some events are not archived yet");
}

// Looks at the log when a window has ended, and first of all for what is left from before.
void Archiver::Loop() {
  std::uint64_t failures = 0;  // in a row, without a file in between
  std::uint64_t written = 0;   // the window that was written last
  bool is_draining = false;
  Duration pause{};
  while (const auto requests = thread_.Wait(pause)) {
    is_draining = is_draining || !requests->empty();
    const WallTime settled = options_.clock->WallNow() - options_.settle;
    const std::uint64_t window = WallSeconds(settled) / options_.window;
    if (window != written || is_draining) {
      const std::uint64_t files = writer_->files();
      const bool is_done = Write(is_draining);
      if (is_done && is_draining) return drained_.set_value();
      if (writer_->files() > files) failures = 0;
      if (is_done) written = window;
      failures = is_done ? 0 : failures + 1;
    }
    pause = failures == 0 ? kLookEvery : BackoffAfter(failures, kFirstPause, kLongestPause);
  }
}

bool Archiver::Write(bool is_draining) {
  Status status = TryToWrite(is_draining);
  const bool is_done = status.ok();
  if (!is_done) LogWarning("archive: {}; retrying", ToString(status));
  const std::lock_guard lock(mutex_);
  if (!is_done) ++failures_;
  trouble_ = std::move(status);
  return is_done;
}

// At first there may be nothing to write for a long time: a place that is of no use shows before.
Status Archiver::TryToWrite(bool is_draining) {
  const WallTime now = options_.clock->WallNow();
  const Epoch until(WallSeconds(is_draining ? now : now - options_.settle));
  WarnOfBlankDirectory();
  RETURN_IF_ERROR(writer_->Write(until, is_draining));
  WarnOfBlankDirectory();  // notes the first files
  if (has_checked_ || is_draining || writer_->files() > 0) return OkStatus();
  RETURN_IF_ERROR(destination_->Check());
  has_checked_ = true;
  return OkStatus();
}

}  // namespace carillon
