#include "tools/load/byte_source.h"

#include <cerrno>
#include <cstring>
#include <utility>

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

namespace carillon {
namespace {

constexpr int kIdleMs = 100;

class DescriptorSource final : public ByteSource {
 public:
  DescriptorSource(int descriptor, ReadHook hook)
      : descriptor_(descriptor), hook_(std::move(hook)) {}
  ~DescriptorSource() override { ::close(descriptor_); }

  StatusOr<std::size_t> Read(char* to, std::size_t size) override {
    while (true) {
      if (hook_) RETURN_IF_ERROR(AwaitBytes());
      const ssize_t got = ::read(descriptor_, to, size);
      if (got >= 0) {
        position_ += static_cast<std::uint64_t>(got);
        return static_cast<std::size_t>(got);
      }
      if (errno != EINTR) return Unavailable("read at byte {}: {}", position_, strerror(errno));
    }
  }
  std::uint64_t position() const override { return position_; }
  bool IsReady(std::chrono::milliseconds wait) override {
    pollfd entry{descriptor_, POLLIN, 0};
    return ::poll(&entry, 1, static_cast<int>(wait.count())) > 0;
  }

 private:
  Status AwaitBytes() {
    pollfd entry{descriptor_, POLLIN, 0};
    // A signal ends the waiting too, and it is the hook that knows what it means.
    while (::poll(&entry, 1, kIdleMs) <= 0) RETURN_IF_ERROR(hook_(true));
    return hook_(false);
  }

  const int descriptor_;
  const ReadHook hook_;
  std::uint64_t position_ = 0;
};

}  // namespace

std::unique_ptr<ByteSource> ReadDescriptor(int descriptor, ReadHook hook) {
  return std::make_unique<DescriptorSource>(descriptor, std::move(hook));
}

StatusOr<std::unique_ptr<ByteSource>> ReadFile(const std::string& path, ReadHook hook) {
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) {
    if (errno == ENOENT) return NotFound("{}: no such file", path);
    return Unavailable("{}: {}", path, strerror(errno));
  }
  struct stat info {};
  if (::fstat(descriptor, &info) == 0 && S_ISDIR(info.st_mode)) {
    ::close(descriptor);
    return InvalidArgument("{}: is a directory", path);
  }
  return ReadDescriptor(descriptor, std::move(hook));
}

}  // namespace carillon
