#include "server/access/audit_log.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstring>
#include <ctime>

#include <fmt/chrono.h>

#include "base/process/log.h"
#include "base/text/json_writer.h"

namespace carillon {
namespace {

constexpr mode_t kOwnerOnly = 0600;

bool IsRefusal(const Status& status) {
  return status.code() == StatusCode::kUnauthenticated ||
         status.code() == StatusCode::kPermissionDenied ||
         status.code() == StatusCode::kResourceExhausted;
}

std::string TimeText(WallTime time) {
  const auto seconds = static_cast<std::time_t>(WallSeconds(time));
  return fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(seconds));
}

std::string LineOf(const AuditEntry& entry, WallTime now, std::uint64_t left_out) {
  JsonWriter json;
  json.BeginObject().Field("time", TimeText(now));
  json.Field("user", entry.user).Field("address", entry.address).Field("call", entry.call);
  if (!entry.object.empty()) json.Field("object", entry.object);
  json.Field("result", CodeName(entry.status.code()));
  if (!entry.note.empty()) json.Field("note", entry.note);
  if (left_out > 0) json.Field("refusals_left_out", left_out);
  return json.EndObject().Take() + "\n";
}

// Best effort: the store syncs the same directory, and reports a disk that fails.
void SyncNameOf(const std::filesystem::path& file) {
  const int directory = ::open(file.parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory < 0) return;
  (void)::fsync(directory);
  (void)::close(directory);
}

}  // namespace

AuditLog::AuditLog(const std::filesystem::path& directory) : path_(directory / "audit.log") {
  thread_.Start(WorkKind::kUpkeep, "audit-log", [this] { Loop(); });
}

AuditLog::~AuditLog() {
  std::string lines;
  for (const std::string& line : thread_.Stop()) lines += line;
  if (!lines.empty()) Append(lines);
}

void AuditLog::Write(const AuditEntry& entry) {
  const WallTime now = SystemClock().WallNow();
  std::uint64_t left_out = 0;
  {
    const std::lock_guard lock(mutex_);
    if (second_ != WallSeconds(now)) {
      second_ = WallSeconds(now);
      left_out = refusals_ > kMaxRefusalsASecond ? refusals_ - kMaxRefusalsASecond : 0;
      refusals_ = 0;
    }
    if (IsRefusal(entry.status) && ++refusals_ > kMaxRefusalsASecond) return;
  }
  (void)thread_.Post(LineOf(entry, now, left_out));  // false: the node stops
}

void AuditLog::Loop() {
  while (const auto waiting = thread_.Wait()) {
    std::string lines;
    for (const std::string& line : *waiting) lines += line;
    if (!lines.empty()) Append(lines);
  }
}

void AuditLog::Append(const std::string& lines) {
  std::error_code no_file;
  const auto size = std::filesystem::file_size(path_, no_file);
  const bool is_full = !no_file && size + lines.size() > kMaxFileBytes;
  if (is_full) {
    if (const Status status = Rotate(); !status.ok()) LogWarning("{}", Message(status));
  }
  const int file = ::open(path_.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, kOwnerOnly);
  const ssize_t written = file < 0 ? -1 : ::write(file, lines.data(), lines.size());
  if (written != static_cast<ssize_t>(lines.size()) || ::fdatasync(file) != 0) {
    LogError("{}: cannot write {} bytes: {}", path_.string(), lines.size(), std::strerror(errno));
  }
  if (file >= 0) (void)::close(file);  // the write has said what there is to say
  if (no_file || is_full) SyncNameOf(path_);
}

Status AuditLog::Rotate() const {
  const auto old = [this](int number) { return fmt::format("{}.{}", path_.string(), number); };
  std::error_code error;
  for (int number = kOldFiles - 1; number > 0; --number) {
    std::filesystem::rename(old(number), old(number + 1), error);  // not there yet: no matter
  }
  std::filesystem::rename(path_, old(1), error);
  if (!error) return OkStatus();
  return Unavailable("{} cannot be renamed: {}", path_.string(), error.message());
}

}  // namespace carillon
