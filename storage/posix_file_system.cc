#include <dirent.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <system_error>
#include <vector>

#include "base/check.h"
#include "storage/aligned_buffer.h"
#include "storage/disk_watchdog.h"
#include "storage/file_system.h"

namespace carillon {
namespace {

Status ErrnoStatus(std::string_view what, std::string_view path, int error) {
  const std::string text =
      fmt::format("{} {}: {}", what, path, std::generic_category().message(error));
  switch (error) {
    case ENOENT:
      return MakeStatus(StatusCode::kNotFound, text);
    case EEXIST:
      return MakeStatus(StatusCode::kAlreadyExists, text);
    case ENOSPC:
    case EDQUOT:
      return MakeStatus(StatusCode::kResourceExhausted, text);
    case EACCES:
    case EPERM:
      return MakeStatus(StatusCode::kPermissionDenied, text);
    default:
      return MakeStatus(StatusCode::kUnavailable, text);
  }
}

class Descriptor {
 public:
  explicit Descriptor(int fd) : fd_(fd) {}
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  ~Descriptor() {
    if (fd_ >= 0) (void)::close(fd_);  // best effort: whoever cares calls Close
  }
  int get() const { return fd_; }
  int Release() { return std::exchange(fd_, -1); }

 private:
  int fd_;
};

// The bytes [first, limit) of `pieces`.
std::vector<ByteSpan> SliceOfPieces(std::span<const ByteSpan> pieces, std::uint64_t first,
                                    std::uint64_t limit) {
  std::vector<ByteSpan> slice;
  std::uint64_t at = 0;
  for (const ByteSpan piece : pieces) {
    const std::uint64_t begin = std::max(at, first);
    const std::uint64_t end = std::min<std::uint64_t>(at + piece.size(), limit);
    if (begin < end) slice.push_back(piece.substr(begin - at, end - begin));
    at += piece.size();
  }
  return slice;
}

// False: the file system refuses.
bool SetDirect(int fd, bool is_direct) {
  return ::fcntl(fd, F_SETFL, is_direct ? O_DIRECT : 0) == 0;
}

class PosixWritableFile final : public WritableFile {
 public:
  PosixWritableFile(int fd, std::string path) : fd_(fd), path_(std::move(path)) {}

  Status WriteAt(std::uint64_t offset, std::span<const ByteSpan> pieces) override {
    const WatchedCall call("write", path_);
    const int error = WritePieces(offset, pieces);
    return error == 0 ? OkStatus() : ErrnoStatus("write", path_, error);
  }

  // Only whole pages are written directly. The partial pages at both ends go through the page
  // cache, so the kernel merges them with earlier records and with holes, as for any other write.
  Status WriteUncachedAt(std::uint64_t offset, std::span<const ByteSpan> pieces,
                         std::uint64_t unread_bytes) override {
    // Below this, the further request to the disk costs more than the pages.
    constexpr std::uint64_t kLeastDirectBytes = 96 << 10;
    static const auto page = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
    const std::uint64_t first = (offset + page - 1) / page * page;
    const std::uint64_t limit = (offset + unread_bytes) / page * page;
    if (!can_write_directly_ || limit < first + kLeastDirectBytes) return WriteAt(offset, pieces);
    const WatchedCall call("write", path_);
    int error = WriteDirectly(first, SliceOfPieces(pieces, first - offset, limit - offset));
    if (error == EINVAL) {  // no O_DIRECT, or not with this alignment
      can_write_directly_ = false;
      error = WritePieces(offset, pieces);
    } else {
      if (error == 0) error = WritePieces(offset, SliceOfPieces(pieces, 0, first - offset));
      if (error == 0) error = WritePieces(limit, SliceOfPieces(pieces, limit - offset, UINT64_MAX));
    }
    return error == 0 ? OkStatus() : ErrnoStatus("write", path_, error);
  }

  Status Sync() override {
    const WatchedCall call("sync", path_);
    if (::fdatasync(fd_.get()) != 0) return ErrnoStatus("fdatasync", path_, errno);
    return OkStatus();
  }

  Status Allocate(std::uint64_t size) override {
    const WatchedCall call("resize", path_);
    int result = 0;
    do {
      result = ::fallocate(fd_.get(), 0, 0, static_cast<off_t>(size));
    } while (result != 0 && errno == EINTR);
    if (result == 0) return OkStatus();
    if (errno != EOPNOTSUPP) return ErrnoStatus("fallocate", path_, errno);
    if (::ftruncate(fd_.get(), static_cast<off_t>(size)) != 0) {
      return ErrnoStatus("ftruncate", path_, errno);
    }
    return OkStatus();
  }

  Status Truncate(std::uint64_t size) override {
    const WatchedCall call("resize", path_);
    if (::ftruncate(fd_.get(), static_cast<off_t>(size)) != 0) {
      return ErrnoStatus("ftruncate", path_, errno);
    }
    return OkStatus();
  }

  Status PunchHole(std::uint64_t offset, std::uint64_t size) override {
    const WatchedCall call("resize", path_);
    if (size == 0) return OkStatus();
    if (::fallocate(fd_.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                    static_cast<off_t>(offset), static_cast<off_t>(size)) != 0) {
      return ErrnoStatus("punch hole in", path_, errno);
    }
    return OkStatus();
  }

  Status Close() override {
    const WatchedCall call("close", path_);
    if (::close(fd_.Release()) != 0) return ErrnoStatus("close", path_, errno);
    return OkStatus();
  }

 private:
  // These three return 0, or an errno.
  int WritePieces(std::uint64_t offset, std::span<const ByteSpan> pieces) {
    std::array<iovec, 1024> vectors;
    for (std::size_t next = 0; next < pieces.size(); next += vectors.size()) {
      const std::size_t count = std::min(pieces.size() - next, vectors.size());
      for (std::size_t i = 0; i < count; ++i) {
        const ByteSpan piece = pieces[next + i];
        vectors[i] = {const_cast<char*>(piece.data()), piece.size()};
      }
      if (const int error = WriteVectors(std::span(vectors.data(), count), &offset)) return error;
    }
    return 0;
  }

  // Requires: `offset` and the size of all pieces together are multiples of the page size.
  int WriteDirectly(std::uint64_t offset, std::span<const ByteSpan> pieces) {
    thread_local AlignedBuffer stage(std::size_t{2} << 20);
    if (!SetDirect(fd_.get(), true)) return EINVAL;
    int error = 0;
    std::size_t filled = 0;
    const auto write_stage = [&] {
      iovec vector{.iov_base = stage.data(), .iov_len = std::exchange(filled, 0)};
      if (error == 0) error = WriteVectors({&vector, 1}, &offset);
    };
    for (ByteSpan piece : pieces) {
      while (!piece.empty()) {
        if (filled == stage.size()) write_stage();
        const std::size_t copied = piece.copy(stage.data() + filled, stage.size() - filled);
        filled += copied;
        piece.remove_prefix(copied);
      }
    }
    write_stage();
    return SetDirect(fd_.get(), false) ? error : EIO;
  }

  // Writes all of `vectors` at `*offset` and moves it on; goes on after short writes.
  int WriteVectors(std::span<iovec> vectors, std::uint64_t* offset) {
    while (!vectors.empty()) {
      const ssize_t written = ::pwritev(fd_.get(), vectors.data(), static_cast<int>(vectors.size()),
                                        static_cast<off_t>(*offset));
      if (written < 0 && errno == EINTR) continue;
      if (written < 0) return errno;
      *offset += static_cast<std::uint64_t>(written);
      auto left = static_cast<std::size_t>(written);
      while (!vectors.empty() && left >= vectors.front().iov_len) {
        left -= vectors.front().iov_len;
        vectors = vectors.subspan(1);
      }
      if (vectors.empty()) break;
      vectors.front().iov_base = static_cast<char*>(vectors.front().iov_base) + left;
      vectors.front().iov_len -= left;
      if (written == 0) return EIO;
    }
    return 0;
  }

  Descriptor fd_;
  const std::string path_;
  bool can_write_directly_ = true;
};

class PosixReadableFile : public ReadableFile {
 public:
  PosixReadableFile(int fd, std::string path) : fd_(fd), path_(std::move(path)) {}

  StatusOr<std::size_t> ReadAt(std::uint64_t offset, std::size_t size, char* out) const override {
    const WatchedCall call("read", path_);
    std::size_t got = 0;
    while (got < size) {
      const ssize_t read =
          ::pread(fd_.get(), out + got, size - got, static_cast<off_t>(offset + got));
      if (read < 0 && errno == EINTR) continue;
      if (read < 0) return ErrnoStatus("read", path_, errno);
      if (read == 0) break;
      got += static_cast<std::size_t>(read);
    }
    return got;
  }

  bool ReadAtOnce(std::uint64_t offset, std::size_t size, char* out) const override {
    const iovec into{.iov_base = out, .iov_len = size};
    return ::preadv2(fd_.get(), &into, 1, static_cast<off_t>(offset), RWF_NOWAIT) ==
           static_cast<ssize_t>(size);
  }

  StatusOr<std::uint64_t> Size() const override {
    struct stat status;
    if (::fstat(fd_.get(), &status) != 0) return ErrnoStatus("stat", path_, errno);
    return static_cast<std::uint64_t>(status.st_size);
  }

  StatusOr<std::uint64_t> AllocatedBytes() const override {
    struct stat status;
    if (::fstat(fd_.get(), &status) != 0) return ErrnoStatus("stat", path_, errno);
    return static_cast<std::uint64_t>(status.st_blocks) * 512;
  }

  void DropCache() const override {
    (void)::posix_fadvise(fd_.get(), 0, 0, POSIX_FADV_DONTNEED);  // advice: nothing depends on it
  }

 protected:
  int fd() const { return fd_.get(); }
  const std::string& path() const { return path_; }

 private:
  Descriptor fd_;
  const std::string path_;
};

// Reads with O_DIRECT. Where the file system refuses that, it drops the pages that it has read.
class PosixUncachedFile final : public PosixReadableFile {
 public:
  PosixUncachedFile(int fd, std::string path)
      : PosixReadableFile(fd, std::move(path)), is_direct_(SetDirect(fd, true)) {}

  StatusOr<std::size_t> ReadAt(std::uint64_t offset, std::size_t size, char* out) const override {
    if (is_direct_) {
      const WatchedCall call("read", path());
      const ssize_t got = ::pread(fd(), out, size, static_cast<off_t>(offset));
      const auto end = offset + static_cast<std::uint64_t>(got);
      if (got >= 0 && (end == offset + size || end >= Size().value_or(UINT64_MAX))) {
        return static_cast<std::size_t>(got);
      }
      // The ordinary read reports the error, if there is one.
      is_direct_ = false;
      (void)SetDirect(fd(), false);
    }
    const StatusOr<std::size_t> got = PosixReadableFile::ReadAt(offset, size, out);
    (void)::posix_fadvise(fd(), static_cast<off_t>(offset), static_cast<off_t>(size),
                          POSIX_FADV_DONTNEED);  // advice: nothing depends on it
    return got;
  }

 private:
  mutable std::atomic<bool> is_direct_;
};

class PosixFileLock final : public FileLock {
 public:
  explicit PosixFileLock(int fd) : fd_(fd) {}

 private:
  Descriptor fd_;  // closing it ends the lock
};

StatusOr<int> Open(const std::string& path, int flags) {
  const WatchedCall call("lookup", path);
  const int fd = ::open(path.c_str(), flags | O_CLOEXEC, 0644);
  if (fd < 0) return ErrnoStatus("open", path, errno);
  return fd;
}

class PosixFileSystem final : public FileSystem {
 public:
  StatusOr<std::unique_ptr<WritableFile>> Create(const std::string& path) override {
    ASSIGN_OR_RETURN(const int fd, Open(path, O_WRONLY | O_CREAT | O_EXCL));
    return std::make_unique<PosixWritableFile>(fd, path);
  }

  StatusOr<std::unique_ptr<WritableFile>> OpenWritable(const std::string& path) override {
    ASSIGN_OR_RETURN(const int fd, Open(path, O_WRONLY));
    return std::make_unique<PosixWritableFile>(fd, path);
  }

  StatusOr<std::unique_ptr<ReadableFile>> OpenReadable(const std::string& path) override {
    ASSIGN_OR_RETURN(const int fd, Open(path, O_RDONLY));
    return std::make_unique<PosixReadableFile>(fd, path);
  }

  StatusOr<std::unique_ptr<ReadableFile>> OpenUncached(const std::string& path) override {
    ASSIGN_OR_RETURN(const int fd, Open(path, O_RDONLY));
    return std::make_unique<PosixUncachedFile>(fd, path);
  }

  Status Rename(const std::string& from, const std::string& to) override {
    const WatchedCall call("rename", to);
    if (::rename(from.c_str(), to.c_str()) != 0) return ErrnoStatus("rename", from, errno);
    return OkStatus();
  }

  Status Remove(const std::string& path) override {
    const WatchedCall call("removal", path);
    if (::remove(path.c_str()) != 0) return ErrnoStatus("remove", path, errno);
    return OkStatus();
  }

  Status MakeDirectory(const std::string& path) override {
    const WatchedCall call("creation", path);
    for (std::size_t slash = path.find('/', 1);; slash = path.find('/', slash + 1)) {
      const std::string part = path.substr(0, slash);
      if (::mkdir(part.c_str(), 0755) != 0 && errno != EEXIST) {
        return ErrnoStatus("mkdir", part, errno);
      }
      if (slash == std::string::npos) return OkStatus();
    }
  }

  Status SyncDirectory(const std::string& path) override {
    const WatchedCall call("sync", path);
    ASSIGN_OR_RETURN(const int opened, Open(path, O_RDONLY | O_DIRECTORY));
    const Descriptor fd(opened);
    if (::fsync(fd.get()) != 0) return ErrnoStatus("fsync", path, errno);
    return OkStatus();
  }

  StatusOr<std::vector<std::string>> List(const std::string& path) override {
    const WatchedCall call("listing", path);
    DIR* directory = ::opendir(path.c_str());
    if (directory == nullptr) return ErrnoStatus("list", path, errno);
    std::vector<std::string> names;
    errno = 0;
    while (const dirent* entry = ::readdir(directory)) {
      const std::string_view name = entry->d_name;
      if (name != "." && name != "..") names.emplace_back(name);
      errno = 0;
    }
    const int error = errno;      // 0: that was all
    (void)::closedir(directory);  // read only: nothing to lose
    if (error != 0) return ErrnoStatus("list", path, error);
    std::sort(names.begin(), names.end());
    return names;
  }

  bool Exists(const std::string& path) override {
    const WatchedCall call("lookup", path);
    return ::access(path.c_str(), F_OK) == 0 || (errno != ENOENT && errno != ENOTDIR);
  }

  StatusOr<DiskSpace> Space(const std::string& path) override {
    const WatchedCall call("lookup", path);
    struct statvfs status;
    if (::statvfs(path.c_str(), &status) != 0) return ErrnoStatus("statvfs", path, errno);
    return DiskSpace{.total_bytes = status.f_blocks * status.f_frsize,
                     .free_bytes = status.f_bavail * status.f_frsize,
                     .free_inodes = status.f_files == 0
                                        ? std::nullopt
                                        : std::optional<std::uint64_t>(status.f_favail)};
  }

  // btrfs keeps a whole extent while any part of it is in use.
  bool FreesHoles(const std::string& path) override {
    const WatchedCall call("lookup", path);
    struct statfs status = {};
    if (::statfs(path.c_str(), &status) == 0 && status.f_type == BTRFS_SUPER_MAGIC) return false;
    const std::string probe = path + "/probe";
    const Descriptor file(Open(probe, O_RDWR | O_CREAT).value_or(-1));
    if (file.get() < 0) return true;  // unknown
    const bool is_refused =
        ::fallocate(file.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, 1) != 0 &&
        errno == EOPNOTSUPP;
    (void)::unlink(probe.c_str());  // an empty file does no harm
    return !is_refused;
  }

  StatusOr<std::unique_ptr<FileLock>> Lock(const std::string& path) override {
    ASSIGN_OR_RETURN(const int fd, Open(path, O_RDWR | O_CREAT));
    auto lock = std::make_unique<PosixFileLock>(fd);
    if (::flock(fd, LOCK_EX | LOCK_NB) == 0) return lock;
    if (errno != EWOULDBLOCK) return ErrnoStatus("lock", path, errno);
    return FailedPrecondition("{} is held by another process", path);
  }
};

}  // namespace

FileSystem* MachineFileSystem() {
  static PosixFileSystem files;
  return &files;
}

}  // namespace carillon
