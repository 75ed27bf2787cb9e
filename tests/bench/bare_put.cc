// The least work of a put with three synced copies: `bare_put DIRECTORY`. A primary receives chunks
// over loopback TCP, checks their CRC, passes them to two replicas, and answers when all three have
// written them with O_DIRECT and synced them. It has no index, keys, or ring. Compare its output
// with `carillon bench put --local 3`.
//
// Then the least work of a read: a server reads chunks from the page cache, checks their CRC, and
// sends them to a client that checks it too. Compare that with `carillon bench range --local 3`.
// The last line adds both up for the main job of `carillon bench steady --beside nothing`.
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <chrono>
#include <ctime>
#include <memory>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include "base/check.h"
#include "base/checksum.h"

namespace carillon {
namespace {

constexpr std::size_t kPage = 4096;
constexpr std::size_t kChunkBytes = 25 * kPage;
constexpr std::size_t kChunksPerSync = 8;
constexpr std::size_t kSyncs = 400;
constexpr std::size_t kPrimaries = 3;

struct alignas(kPage) Batch {
  std::array<std::array<char, kChunkBytes>, kChunksPerSync> chunks;
};

struct Link {
  int near = -1;
  int far = -1;
};

Link MakeLink() {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  const int listener = ::socket(AF_INET, SOCK_STREAM, 0);
  CHECK(::bind(listener, generic, size) == 0 && ::listen(listener, 1) == 0);
  CHECK(::getsockname(listener, generic, &size) == 0);
  Link link{.near = ::socket(AF_INET, SOCK_STREAM, 0)};
  CHECK(::connect(link.near, generic, size) == 0);
  link.far = ::accept(listener, nullptr, nullptr);
  const int on = 1;
  for (const int end : {link.near, link.far}) {
    CHECK(::setsockopt(end, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0);
  }
  (void)::close(listener);
  return link;
}

void Send(int socket, const char* bytes, std::size_t size) {
  CHECK(::send(socket, bytes, size, 0) == static_cast<ssize_t>(size));
}

void Receive(int socket, char* bytes, std::size_t size) {
  CHECK(::recv(socket, bytes, size, MSG_WAITALL) == static_cast<ssize_t>(size));
}

double ThreadCpuSeconds() {
  timespec used{};
  CHECK(::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used) == 0);
  return static_cast<double>(used.tv_sec) + (static_cast<double>(used.tv_nsec) / 1e9);
}

void SendChunks(int primary) {
  const std::vector<char> chunk(kChunkBytes, 'x');
  for (std::size_t sync = 0; sync < kSyncs; ++sync) {
    for (std::size_t i = 0; i < kChunksPerSync; ++i) Send(primary, chunk.data(), chunk.size());
    char answer = 0;
    Receive(primary, &answer, 1);
  }
}

// Returns the CPU seconds of this thread.
double StoreChunks(const char* directory, int from, const std::vector<int>& replicas) {
  const int file = ::open(directory, O_TMPFILE | O_WRONLY | O_DIRECT, 0600);
  CHECK(file >= 0 && ::posix_fallocate(file, 0, kSyncs * sizeof(Batch)) == 0);
  const std::uint32_t crc = Crc32c(std::string(kChunkBytes, 'x'));
  const auto batch = std::make_unique<Batch>();
  for (std::size_t sync = 0; sync < kSyncs; ++sync) {
    for (auto& chunk : batch->chunks) {
      Receive(from, chunk.data(), chunk.size());
      CHECK(Crc32c({chunk.data(), chunk.size()}) == crc);
      for (const int replica : replicas) Send(replica, chunk.data(), chunk.size());
    }
    CHECK(::write(file, batch.get(), sizeof(Batch)) == sizeof(Batch) && ::fdatasync(file) == 0);
    char answer = 0;
    for (const int replica : replicas) Receive(replica, &answer, 1);
    Send(from, &answer, 1);
  }
  (void)::close(file);
  return ThreadCpuSeconds();
}

// Returns the CPU seconds of all nodes for a GB.
double MeasurePuts(const char* directory) {
  std::atomic<double> cpu_seconds = 0;
  std::vector<std::jthread> threads;
  const auto start_node = [&](int from, const std::vector<int>& replicas) {
    threads.emplace_back(
        [=, &cpu_seconds] { cpu_seconds += StoreChunks(directory, from, replicas); });
  };
  const auto began = std::chrono::steady_clock::now();
  for (std::size_t i = 0; i < kPrimaries; ++i) {
    const std::array<Link, 3> links = {MakeLink(), MakeLink(), MakeLink()};
    threads.emplace_back(SendChunks, links[0].near);
    start_node(links[0].far, {links[1].near, links[2].near});
    start_node(links[1].far, {});
    start_node(links[2].far, {});
  }
  threads.clear();
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
  const double gigabytes = static_cast<double>(kPrimaries * kSyncs * sizeof(Batch)) / 1e9;
  fmt::print("put: {:.0f} MB/s, {:.2f} CPU s/GB of all nodes\n", gigabytes * 1000 / took.count(),
             cpu_seconds / gigabytes);
  return cpu_seconds / gigabytes;
}

// Returns the CPU seconds of the server for a GB.
double MeasureReads(const char* directory) {
  constexpr std::size_t kStoredChunks = 2000;  // more than the CPU's cache holds
  constexpr std::size_t kReads = 10 * kStoredChunks;
  std::string chunk(kChunkBytes, 'x');
  const std::uint32_t crc = Crc32c(chunk);
  const int file = ::open(directory, O_TMPFILE | O_RDWR, 0600);
  for (std::size_t i = 0; i < kStoredChunks; ++i) {
    CHECK(::write(file, chunk.data(), kChunkBytes) == kChunkBytes);
  }
  const Link link = MakeLink();
  const auto began = std::chrono::steady_clock::now();
  const double cpu_before = ThreadCpuSeconds();
  std::jthread client([&] {
    std::string received(kChunkBytes, '\0');
    for (std::size_t i = 0; i < kReads; ++i) {
      Receive(link.near, received.data(), kChunkBytes);
      CHECK(Crc32c(received) == crc);
    }
  });
  for (std::size_t i = 0; i < kReads; ++i) {
    const auto offset = static_cast<off_t>(i % kStoredChunks * kChunkBytes);
    CHECK(::pread(file, chunk.data(), kChunkBytes, offset) == kChunkBytes && Crc32c(chunk) == crc);
    Send(link.far, chunk.data(), kChunkBytes);
  }
  client.join();
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
  const double gigabytes = static_cast<double>(kReads * kChunkBytes) / 1e9;
  const double cost = (ThreadCpuSeconds() - cpu_before) / gigabytes;
  fmt::print("read: {:.0f} MB/s, {:.2f} CPU s/GB of the server\n", gigabytes * 1000 / took.count(),
             cost);
  return cost;
}

void Measure(const char* directory) {
  const double put = MeasurePuts(directory);
  const double read = MeasureReads(directory);
  fmt::print("28 MB/s with six readers: {:.3f} cores\n", 0.028 * (put + (6 * read)));
}

}  // namespace
}  // namespace carillon

int main(int argc, char** argv) {
  carillon::Measure(argc > 1 ? argv[1] : "/var/tmp");
}
