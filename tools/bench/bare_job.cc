#include "tools/bench/bare_job.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <condition_variable>
#include <csignal>
#include <cstring>
#include <deque>
#include <mutex>
#include <thread>
#include <vector>

#include "base/checksum.h"
#include "tools/bench/bare_link.h"
#include "tools/bench/benches.h"

namespace carillon {
namespace {

constexpr std::size_t kBarePageBytes = 4096;
constexpr std::size_t kBareChunksPerSync = 8;
// A primary keeps so many seconds in memory. The logger waits for readers that are further behind.
constexpr std::size_t kBareKeptSeconds = 2;

// Slots for chunks, each aligned for O_DIRECT.
class BareSlots {
 public:
  BareSlots(std::size_t slots, std::size_t chunk_bytes)
      : pages_per_slot_((chunk_bytes + kBarePageBytes - 1) / kBarePageBytes),
        pages_(slots * pages_per_slot_) {}

  char* At(std::size_t slot) { return reinterpret_cast<char*>(&pages_[slot * pages_per_slot_]); }
  std::size_t slot_bytes() const { return pages_per_slot_ * kBarePageBytes; }

 private:
  struct alignas(kBarePageBytes) Page {
    std::array<char, kBarePageBytes> bytes;
  };

  std::size_t pages_per_slot_;
  std::vector<Page> pages_;
};

// Appends to preallocated files without names. Only the current one takes disk space.
class BareLog {
 public:
  explicit BareLog(std::string directory) : directory_(std::move(directory)) {}
  ~BareLog() { Close(); }
  BareLog(const BareLog&) = delete;
  BareLog& operator=(const BareLog&) = delete;

  Status AppendAndSync(const char* bytes, std::size_t size) {
    if (size > room_) RETURN_IF_ERROR(Rotate());
    room_ -= size;
    const bool is_written = ::write(file_, bytes, size) == static_cast<ssize_t>(size);
    return is_written && ::fdatasync(file_) == 0 ? OkStatus() : Failure();
  }

 private:
  static constexpr std::size_t kFileBytes = std::size_t{64} << 20;

  Status Rotate() {
    Close();
    std::string path = directory_ + "/carillon-bare-XXXXXX";
    file_ = ::mkostemp(path.data(), O_CLOEXEC);
    if (file_ < 0 || ::unlink(path.c_str()) != 0) return Failure();
    // A file system that lacks one of these still runs the job.
    (void)::posix_fallocate(file_, 0, kFileBytes);
    (void)::fcntl(file_, F_SETFL, O_DIRECT);
    room_ = kFileBytes;
    return OkStatus();
  }
  void Close() const {
    if (file_ >= 0) (void)::close(file_);  // nobody reads it
  }
  Status Failure() const {
    return Unavailable("the bare job cannot write to {}: {}", directory_, std::strerror(errno));
  }

  const std::string directory_;
  int file_ = -1;
  std::size_t room_ = 0;
};

// Each end of a connection has one thread. A reader has one for each primary.
class BareJob {
 public:
  explicit BareJob(const SteadyOptions& options)
      : options_(options),
        chunk_(RandomBytes(options.bytes_per_second / kSteadyChunksPerSecond, 1)),
        crc_(Crc32c(chunk_)),
        seconds_(options.seconds) {
    for (std::size_t node = 0; node < options.nodes; ++node) {
      kept_.emplace_back(kBareKeptSeconds * ChunksOf(node), chunk_.size());
    }
  }

  StatusOr<BareJobResult> Run(const BareNetwork& network) {
    for (std::size_t node = 0; node < options_.nodes; ++node) RETURN_IF_ERROR(Plan(network, node));
    first_end_ = SystemClock().Now() + std::chrono::milliseconds(500);
    const Stopwatch watch;
    {
      std::vector<std::jthread> threads;
      for (const auto& task : tasks_) threads.emplace_back([this, &task] { RunTask(task); });
    }
    RETURN_IF_ERROR(failure_);
    result_.cost = watch.Read();
    return result_;
  }

 private:
  struct BareSecond {
    std::size_t stored = 0;                 // primaries whose chunks are synced everywhere
    std::vector<std::size_t> fetched = {};  // by reader: primaries whose chunks it has
    std::size_t read = 0;                   // readers that have all chunks
  };

  std::size_t ChunksOf(std::size_t node) const {
    return (kSteadyChunksPerSecond + node) / options_.nodes;
  }
  std::size_t FirstSlot(std::size_t node, std::size_t second) const {
    return second % kBareKeptSeconds * ChunksOf(node);
  }
  Instant EndOf(std::size_t second) const { return first_end_ + std::chrono::seconds(second); }

  // Makes the connections and the tasks for the chunks of one primary.
  Status Plan(const BareNetwork& network, std::size_t node) {
    std::vector<BareSocket*> replicas;
    for (std::size_t i = 1; i < options_.nodes; ++i) {
      BareLink* const link = &links_.emplace_back();
      RETURN_IF_ERROR(network.Connect(link));
      replicas.push_back(&link->client);
      tasks_.emplace_back([=, this] { return Store(node, &link->server, {}, nullptr); });
    }
    BareLink* const put = &links_.emplace_back();
    RETURN_IF_ERROR(network.Connect(put));
    tasks_.emplace_back([=, this] { return Log(node, &put->client); });
    tasks_.emplace_back([=, this] { return Store(node, &put->server, replicas, &kept_[node]); });
    for (std::size_t reader = 0; reader < options_.readers; ++reader) {
      BareLink* const link = &links_.emplace_back();
      RETURN_IF_ERROR(network.Connect(link));
      tasks_.emplace_back([=, this] { return Serve(node, &link->server); });
      tasks_.emplace_back([=, this] { return Read(node, &link->client, reader); });
    }
    return OkStatus();
  }

  // The first failure ends all tasks.
  void RunTask(const std::function<Status()>& task) {
    sigset_t broken_pipe;
    ::sigemptyset(&broken_pipe);
    ::sigaddset(&broken_pipe, SIGPIPE);
    ::pthread_sigmask(SIG_BLOCK, &broken_pipe, nullptr);
    const Status status = task();
    if (status.ok()) return;
    const std::scoped_lock lock(mutex_);
    failure_.Update(status);
    for (const BareLink& link : links_) link.client.Shutdown();
    changed_.notify_all();
  }

  Status Await(const std::function<bool()>& condition) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return !failure_.ok() || condition(); });
    return failure_;
  }

  Status ReceiveChunk(BareSocket* from, char* chunk) const {
    RETURN_IF_ERROR(from->Receive(chunk, chunk_.size()));
    if (Crc32c({chunk, chunk_.size()}) == crc_) return OkStatus();
    return DataLoss("the bare job received a damaged chunk");
  }

  Status Log(std::size_t node, BareSocket* primary) {
    for (std::size_t second = 0; second < seconds_.size(); ++second) {
      std::this_thread::sleep_until(EndOf(second));
      RETURN_IF_ERROR(Await([&] {
        return second < kBareKeptSeconds ||
               seconds_[second - kBareKeptSeconds].read == options_.readers;
      }));
      for (std::size_t i = 0; i < ChunksOf(node); ++i) {
        RETURN_IF_ERROR(primary->Send(chunk_.data(), chunk_.size()));
      }
      char answer = 0;
      RETURN_IF_ERROR(primary->Receive(&answer, 1));
      const std::scoped_lock lock(mutex_);
      if (++seconds_[second].stored == options_.nodes) changed_.notify_all();
    }
    return OkStatus();
  }

  // `kept`: the memory of a primary; null: this is another replica.
  Status Store(std::size_t node, BareSocket* from, const std::vector<BareSocket*>& replicas,
               BareSlots* kept) const {
    BareLog log(options_.directory);
    BareSlots batch(kBareChunksPerSync, chunk_.size());
    for (std::size_t second = 0; second < seconds_.size(); ++second) {
      for (std::size_t done = 0; done < ChunksOf(node); done += kBareChunksPerSync) {
        const std::size_t count = std::min(kBareChunksPerSync, ChunksOf(node) - done);
        char* const first =
            kept != nullptr ? kept->At(FirstSlot(node, second) + done) : batch.At(0);
        for (std::size_t i = 0; i < count; ++i) {
          char* const chunk = first + (i * batch.slot_bytes());
          RETURN_IF_ERROR(ReceiveChunk(from, chunk));
          for (BareSocket* replica : replicas) RETURN_IF_ERROR(replica->Send(chunk, chunk_.size()));
        }
        RETURN_IF_ERROR(log.AppendAndSync(first, count * batch.slot_bytes()));
      }
      char answer = 0;
      for (BareSocket* replica : replicas) RETURN_IF_ERROR(replica->Receive(&answer, 1));
      RETURN_IF_ERROR(from->Send(&answer, 1));
    }
    return OkStatus();
  }

  Status Serve(std::size_t node, BareSocket* reader) {
    for (std::size_t second = 0; second < seconds_.size(); ++second) {
      char request = 0;
      RETURN_IF_ERROR(reader->Receive(&request, 1));
      for (std::size_t i = 0; i < ChunksOf(node); ++i) {
        RETURN_IF_ERROR(reader->Send(kept_[node].At(FirstSlot(node, second) + i), chunk_.size()));
      }
    }
    return OkStatus();
  }

  Status Read(std::size_t node, BareSocket* primary, std::size_t reader) {
    std::string chunk(chunk_.size(), '\0');
    for (std::size_t second = 0; second < seconds_.size(); ++second) {
      RETURN_IF_ERROR(Await([&] { return seconds_[second].stored == options_.nodes; }));
      RETURN_IF_ERROR(primary->Send("?", 1));
      for (std::size_t i = 0; i < ChunksOf(node); ++i) {
        RETURN_IF_ERROR(ReceiveChunk(primary, chunk.data()));
      }
      NoteFetched(&seconds_[second], reader, SystemClock().Now() - EndOf(second));
    }
    return OkStatus();
  }

  void NoteFetched(BareSecond* second, std::size_t reader, Duration after) {
    const std::scoped_lock lock(mutex_);
    second->fetched.resize(options_.readers);
    if (++second->fetched[reader] < options_.nodes) return;
    result_.reads.Add(after);
    if (++second->read < options_.readers) return;
    if (after <= std::chrono::seconds(1)) ++result_.timely_seconds;
    changed_.notify_all();
  }

  const SteadyOptions& options_;
  const std::string chunk_;
  const std::uint32_t crc_;
  std::vector<BareSlots> kept_;  // by primary
  std::deque<BareLink> links_;
  std::vector<std::function<Status()>> tasks_;
  Instant first_end_;
  std::mutex mutex_;  // guards what follows
  std::condition_variable changed_;
  std::vector<BareSecond> seconds_;
  BareJobResult result_;
  Status failure_;
};

}  // namespace

StatusOr<BareJobResult> RunBareJob(const SteadyOptions& options, const std::string& certs) {
  ASSIGN_OR_RETURN(const BareNetwork network, BareNetwork::Make(certs));
  return BareJob(options).Run(network);
}

}  // namespace carillon
