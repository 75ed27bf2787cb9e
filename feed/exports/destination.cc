#include "feed/exports/destination.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <system_error>

#include <simdjson.h>

#include "base/random.h"
#include "feed/exports/event_file.h"
#include "feed/exports/s3.h"

namespace carillon {
namespace {

// What can pass: a full disk, or too many open files.
Status FailureOf(const std::string& what, const std::string& path, int error) {
  const bool is_passing = error == ENOSPC || error == EDQUOT || error == EIO || error == EAGAIN ||
                          error == EINTR || error == EMFILE || error == ENFILE || error == ESTALE;
  const std::string text = fmt::format("{} {}: {}", what, path, std::strerror(error));
  return is_passing ? Unavailable("{}", text) : FailedPrecondition("{}", text);
}

Status ErrnoStatus(const std::string& what, const std::string& path) {
  return FailureOf(what, path, errno);
}

Status SyncFolder(const std::string& path) {
  const int folder = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (folder < 0) return ErrnoStatus("cannot open", path);
  const int result = ::fsync(folder);
  ::close(folder);
  return result == 0 ? OkStatus() : ErrnoStatus("cannot sync", path);
}

Status WriteAndSync(const std::string& path, ByteSpan bytes) {
  constexpr mode_t kMode = 0644;
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, kMode);
  if (file < 0) return ErrnoStatus("cannot create", path);
  while (!bytes.empty()) {
    const ssize_t written = ::write(file, bytes.data(), bytes.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) break;
    bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  const bool is_kept = bytes.empty() && ::fsync(file) == 0;
  const Status status = is_kept ? OkStatus() : ErrnoStatus("cannot write", path);
  ::close(file);
  return status;
}

class Folder final : public Destination {
 public:
  explicit Folder(std::string path) : path_(std::move(path)) {}

  const std::string& place() const override { return path_; }

  Status Check() override {
    std::error_code error;
    std::filesystem::create_directories(path_, error);
    if (error) return FailureOf("cannot create", path_, error.value());
    if (::access(path_.c_str(), W_OK | X_OK) != 0) return ErrnoStatus("cannot write to", path_);
    return OkStatus();
  }

  Status Put(const std::string& name, const FileContent& content,
             const IsWanted& is_wanted) override {
    const std::filesystem::path path = std::filesystem::path(path_) / name;
    std::error_code error;
    std::filesystem::create_directories(path.parent_path(), error);
    if (error) {
      return FailureOf("cannot create", path.parent_path(), error.value());
    }
    // Hidden, so that patterns such as *.zst do not find it.
    const std::string temporary =
        path.parent_path() / fmt::format(".{}.{:08x}", path.filename().string(), RandomSeed());
    Status status = WriteAndSync(temporary, content.bytes());
    if (status.ok() && !is_wanted()) status = Aborted("the write of {} was cancelled", name);
    if (status.ok() && ::rename(temporary.c_str(), path.c_str()) != 0) {
      status = ErrnoStatus("cannot rename to", path);
    }
    if (status.ok()) return SyncFolder(path.parent_path());
    ::unlink(temporary.c_str());
    return status;
  }

  Status Remove(const std::string& name) override {
    const std::string path = std::filesystem::path(path_) / name;
    if (::unlink(path.c_str()) == 0 || errno == ENOENT) return OkStatus();
    return ErrnoStatus("cannot remove", path);
  }

 private:
  const std::string path_;
};

}  // namespace

FileContent::FileContent(Bytes bytes) : bytes_(std::move(bytes)), sha256_(Sha256(bytes_)) {}

StatusOr<std::unique_ptr<Destination>> Destination::Open(const std::string& text) {
  constexpr std::string_view kS3 = "s3://";
  if (!simdjson::validate_utf8(text)) return InvalidArgument("the destination is not UTF-8");
  if (text.starts_with(kS3)) return OpenS3(text.substr(kS3.size()));
  if (text.starts_with("s3:")) return InvalidArgument("'{}': did you mean s3://BUCKET?", text);
  if (text.empty() || text.find("://") != std::string::npos) {
    return InvalidArgument("the destination '{}' is neither s3://BUCKET/PREFIX nor a directory",
                           text);
  }
  std::string path = std::filesystem::absolute(text).lexically_normal();
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  return std::make_unique<Folder>(std::move(path));
}

}  // namespace carillon
