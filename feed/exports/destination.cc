#include "feed/exports/destination.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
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

// A link fails if its name is taken, also over NFS. Where there are no links, a look must do.
Status MoveInto(const std::string& temporary, const std::string& path, bool replaces) {
  if (!replaces) {
    if (::link(temporary.c_str(), path.c_str()) == 0) {
      ::unlink(temporary.c_str());
      return OkStatus();
    }
    if (::access(path.c_str(), F_OK) == 0) return AlreadyExists("{} exists", path);
  }
  if (::rename(temporary.c_str(), path.c_str()) == 0) return OkStatus();
  return ErrnoStatus("cannot rename to", path);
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

  bool IsAlso(const std::string& other) const override {
    std::error_code error;
    if (other == path_ || std::filesystem::equivalent(other, path_, error)) return true;
    // Neither may exist yet, or any more.
    const std::filesystem::path real = std::filesystem::weakly_canonical(other, error);
    return !error && other.starts_with('/') &&
           real == std::filesystem::weakly_canonical(path_, error);
  }

  bool IsEmpty() const override {
    std::error_code error;
    for (std::filesystem::recursive_directory_iterator at(path_, error), end; !error && at != end;
         at.increment(error)) {
      if (at->is_symlink(error) || !at->is_directory(error)) return false;
    }
    return !error || error == std::errc::no_such_file_or_directory;
  }

  Status Put(const std::string& name, const FileContent& content,
             const IsWanted& is_wanted) override {
    return Write(name, content, is_wanted, /*replaces=*/true);
  }
  Status Create(const std::string& name, const FileContent& content,
                const IsWanted& is_wanted) override {
    return Write(name, content, is_wanted, /*replaces=*/false);
  }

  StatusOr<std::optional<Bytes>> Read(const std::string& name, std::size_t max_bytes) override {
    const std::string path = std::filesystem::path(path_) / name;
    const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
    if (file < 0 && errno == ENOENT) return std::nullopt;
    if (file < 0) return ErrnoStatus("cannot open", path);
    constexpr std::size_t kBlock = 64 << 10;
    Bytes bytes;
    Status status;
    while (status.ok() && bytes.size() < max_bytes) {
      const std::size_t at = bytes.size();
      bytes.resize(std::min(at + kBlock, max_bytes));
      const ssize_t got = ::read(file, bytes.data() + at, bytes.size() - at);
      if (got < 0) status = ErrnoStatus("cannot read", path);
      bytes.resize(at + static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
      if (got == 0) break;
    }
    ::close(file);
    RETURN_IF_ERROR(status);
    return bytes;
  }

  StatusOr<std::optional<std::uint64_t>> SizeOf(const std::string& name) override {
    const std::string path = std::filesystem::path(path_) / name;
    struct stat info {};
    if (::stat(path.c_str(), &info) == 0) return static_cast<std::uint64_t>(info.st_size);
    if (errno == ENOENT) return std::nullopt;
    return ErrnoStatus("cannot examine", path);
  }

  Status Remove(const std::string& name) override {
    const std::string path = std::filesystem::path(path_) / name;
    if (::unlink(path.c_str()) == 0 || errno == ENOENT) return OkStatus();
    return ErrnoStatus("cannot remove", path);
  }

 private:
  Status Write(const std::string& name, const FileContent& content, const IsWanted& is_wanted,
               bool replaces) {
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
    if (status.ok()) status = MoveInto(temporary, path, replaces);
    if (status.ok()) return SyncFolder(path.parent_path());
    ::unlink(temporary.c_str());
    return status;
  }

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
