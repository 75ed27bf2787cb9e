#include "tools/bench/steady_load.h"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <mutex>
#include <span>
#include <thread>

#include "base/process/log.h"
#include "base/random.h"
#include "client/admin/catalog.h"
#include "client/group_member.h"
#include "tools/bench/blob_logger.h"
#include "tools/bench/second_load.h"
#include "tools/bench/steady_followers.h"

namespace carillon {
namespace {

constexpr char kSteadyGroup[] = "steady";
constexpr char kSteadyView[] = "steady_pages";
constexpr char kFollowedType[] = "T0";
constexpr std::uint64_t kDashboardEverySeconds = 2;
constexpr std::uint64_t kPanelEverySeconds = 10;
// So long after the last second, the logger and the readers give up the rest of their backlog.
constexpr std::uint64_t kBacklogPatienceSeconds = 120;
// The logger's next put waits while so much is in flight. These are the limits of SecondWriter.
constexpr std::uint64_t kLoggerMaxPuts = 64;
constexpr std::uint64_t kLoggerMaxBytes = std::uint64_t{16} << 20;
constexpr std::uint64_t kMaxMainJobSeconds = 90'000;

// The dashboard's panels of the last minute. Together they use eight fields.
constexpr std::array kTopUsersPanel = {
    "SELECT customer.login, count(*) AS n FROM steady WHERE time > '-1m' GROUP BY 1 "
    "ORDER BY n DESC LIMIT 10"};
constexpr std::array kOtherPanels = {
    "SELECT server.host, request.url, count(*) AS n FROM steady WHERE time > '-1m' "
    "AND response.status >= 500 GROUP BY 1, 2 ORDER BY n DESC LIMIT 10",
    "SELECT page, customer.profile.country, avg(ms), sum(response.bytes) FROM steady "
    "WHERE time > '-1m' GROUP BY 1, 2"};
// A trace id that no event has, so the search cannot stop early.
constexpr std::array kSearchPanel = {
    "SELECT time, event FROM steady WHERE time > '-1m' AND event::text ILIKE "
    "'%4f1c9a07be52d8366d0e7ab1c3f49825%' ORDER BY time DESC LIMIT 100"};

// The bytes of a second that has all of its chunks.
StatusOr<std::uint64_t> ReadWholeSecond(Client* client, Epoch epoch, std::uint64_t chunks) {
  const EpochRange range{.first = epoch, .limit = Epoch(epoch.value() + 1)};
  ASSIGN_OR_RETURN(const RangeSize read,
                   ReadWholeRange(client, {.bucket = kSteadyBucket, .range = range}));
  if (read.chunks == chunks) return read.bytes;
  return DataLoss("reading second {} returned {} chunks, which is not the number written", epoch,
                  read.chunks);
}

// Each logger has a cell of its own, as the manual advises.
Commit SecondOfLoggers(Epoch epoch, std::uint64_t loggers) {
  Commit commit = SteadySecond(epoch, {});
  commit.chunks.resize(loggers);
  for (std::uint64_t n = 0; n < loggers; ++n) {
    if (n >= kSteadyChunksPerSecond) commit.chunks[n] = commit.chunks[n % kSteadyChunksPerSecond];
    commit.chunks[n].key.cell = fmt::format("host{}", n);
  }
  return commit;
}

// Its methods are the actors; each runs on a thread of its own. Second i is first_ + i.
class SteadyActors {
 public:
  // With options.beside, the logger and the readers run until End.
  SteadyActors(const SteadyOptions& options, Epoch first)
      : options_(options),
        first_(first),
        limit_(options.beside.empty() ? options.seconds : kMaxMainJobSeconds),
        seconds_(limit_) {}

  // The logger writes only the seconds that are over.
  void End() {
    const std::scoped_lock lock(mutex_);
    const std::uint64_t now = std::max(WallSeconds(SystemClock().WallNow()), first_.value() + 1);
    limit_ = std::min<std::uint64_t>(std::max(begun_, now - first_.value()), seconds_.size());
    committed_.notify_all();
  }

  void Log(Client* client, const SteadyChunks& chunks, BlobLogger* blobs = nullptr) {
    for (std::uint64_t i = 0; i < limit_; ++i) {
      const bool is_spread = options_.loggers > 0;
      Commit commit =
          is_spread ? SecondOfLoggers(EpochOf(i), options_.loggers) : SteadySecond(EpochOf(i), {});
      commit.seal = Seal{.writer = 1, .epoch = commit.epoch};
      const std::vector<SharedBytes> values = chunks.Fill(i, &commit);
      Written written;
      for (const ChunkInfo& listed : commit.chunks) {
        written.events += listed.events;
        written.raw_bytes += listed.raw_bytes;
        written.value_bytes += listed.value_bytes;
      }
      SleepUntil(EndOf(i) - std::chrono::seconds(is_spread ? 1 : 0));
      if (!Begin(i)) break;
      if (GivesUp()) {
        NoteCommit(i, DeadlineExceeded("the benchmark's logger is too far behind"), written);
        continue;
      }
      if (blobs != nullptr) {
        NoteCommit(i, blobs->Write(commit, values), written);
        continue;
      }
      const std::uint64_t put_bytes = written.value_bytes / values.size();
      WriteSecond(
          client, values, std::move(commit),
          [this, i, written](const auto& outcome) { NoteCommit(i, outcome.status, written); },
          [this, i](const Status& status) { NotePut(i, status); },
          [this, put_bytes] { AwaitRoom(put_bytes); });
    }
    for (std::uint64_t i = 0; i < limit_; ++i) AwaitCommit(i);
    const std::scoped_lock lock(mutex_);
    load_.repeated_writes = blobs != nullptr ? blobs->repeats() : client->counters().retries;
  }

  void Read(Client* client, std::uint64_t seed) {
    Random random(seed);
    std::vector<std::uint64_t> committed;
    for (std::uint64_t i = 0; i < limit_; ++i) {
      if (!AwaitCommit(i)) continue;
      if (GivesUp()) {
        NoteRead(&load_.new_reads,
                 DeadlineExceeded("the benchmark's reader is too far behind the writer"), EndOf(i));
        continue;
      }
      const WallTime began = SystemClock().WallNow();
      const StatusOr<std::uint64_t> read =
          ReadWholeSecond(client, EpochOf(i), options_.chunks_per_second());
      NoteRead(&load_.new_reads, read, EndOf(i));
      NoteReadable(i, read.ok());
      if (!options_.beside.empty()) continue;
      committed.push_back(i);
      SleepUntil(std::min(began + std::chrono::milliseconds(500), EndOf(i + 1)));
      const WallTime again = SystemClock().WallNow();
      const std::uint64_t older = committed[random.Below(committed.size())];
      NoteRead(&load_.old_reads,
               ReadWholeSecond(client, EpochOf(older), options_.chunks_per_second()), again);
    }
    const std::scoped_lock lock(mutex_);
    load_.repeated_reads += client->counters().retries;
  }

  // A failed commit ends the follower, which would wait for its chunks forever.
  void Follow(const std::function<Status(const SteadyFollower&)>& run) {
    std::uint64_t i = 0;
    RangeSize read;
    const auto on_chunk = [&](std::size_t bytes) {
      read.bytes += bytes;
      if (++read.chunks < options_.chunks_per_second() || i >= limit_) return;
      NoteRead(&load_.new_reads, std::exchange(read, {}).bytes, EndOf(i));
      NoteReadable(i++, /*succeeded=*/true);
    };
    const auto is_wanted = [&] {
      if (i >= limit_ || GivesUp()) return false;
      const std::scoped_lock lock(mutex_);
      return load_.commits.failed == 0;
    };
    Status status = run({.from = first_, .on_chunk = on_chunk, .is_wanted = is_wanted});
    if (status.ok()) status = DeadlineExceeded("the benchmark's follower has given up");
    for (; i < limit_; ++i) {
      if (AwaitCommit(i)) NoteRead(&load_.new_reads, status, EndOf(i));
    }
  }

  void Watch(Client* client, bool has_view) {
    const std::string count = fmt::format(
        "SELECT date_bin('10 s', time) AS t, type, count(*) FROM {} WHERE time > '-15m' "
        "GROUP BY t, type",
        kSteadyBucket);
    const std::string view =
        fmt::format("SELECT page, sum(n) FROM {} WHERE t > '-2m' GROUP BY page", kSteadyView);
    for (std::uint64_t i = 0; i < options_.seconds; i += kDashboardEverySeconds) {
      const WallTime due = EndOf(i) + std::chrono::milliseconds(700);
      if (i > 0 && SystemClock().WallNow() > due) continue;  // the last refresh took too long
      SleepUntil(due);
      Ask(client, count, &load_.counts);
      if (has_view) Ask(client, view, &load_.view_queries);
    }
  }

  // Has a thread of its own, so that a slow answer does not delay the counts. Asks `panels` in
  // turn, from the second `first` on.
  void WatchPanels(Client* client, std::span<const char* const> panels, std::uint64_t first,
                   SteadyCalls SteadyLoad::*calls) {
    std::size_t turn = 0;
    for (std::uint64_t i = first; i < options_.seconds; i += kPanelEverySeconds) {
      const WallTime due = EndOf(i) + std::chrono::milliseconds(800);
      if (i > first && SystemClock().WallNow() > due) continue;  // the last refresh took too long
      SleepUntil(due);
      Ask(client, panels[turn++ % panels.size()], &(load_.*calls));
    }
  }

  void Consume(Client* client) {
    GroupMember member(client, kSteadyGroup, "bench");
    while (SystemClock().WallNow() < EndOf(options_.seconds)) {
      const auto batch = member.Next(std::chrono::seconds(1));
      if (batch.ok() && !*batch) continue;
      const WallTime began = SystemClock().WallNow();
      std::uint64_t chunks = 0;
      Status status = batch.status();
      if (status.ok()) {
        const auto count = [&](std::size_t, const StatusOr<Bytes>& value) {
          chunks += value.ok() ? 1 : 0;
          return true;
        };
        status = client->ReadChunks(kSteadyBucket, (*batch)->chunks, count);
      }
      if (status.ok()) status = member.Finish(**batch);
      if (!status.ok()) std::this_thread::sleep_for(std::chrono::milliseconds(100));
      const std::scoped_lock lock(mutex_);
      load_.batches.Add(status, Since(began));
      load_.chunks_consumed += chunks;
    }
  }

  // Notes in which seconds of the logger segments are removed. A node that does not answer is
  // asked again a second later.
  void Meter(NodeMeter* meter) {
    std::optional<double> before;
    for (std::uint64_t i = 0; i <= options_.seconds; ++i) {
      SleepUntil(EndOf(i) - std::chrono::milliseconds(50));
      const auto nodes = meter->Read();
      if (!nodes.ok()) continue;
      double expired = 0;
      double& lag = load_.column_lag_seconds[2 * i / (options_.seconds + 1)];  // only this thread's
      for (const NodeUsage& node : *nodes) {
        expired += node.segments_expired;
        lag = std::max(lag, node.column_lag_seconds);
      }
      if (before && expired > *before) {
        const std::scoped_lock lock(mutex_);
        for (std::uint64_t near = std::max<std::uint64_t>(i, 2) - 2; near <= i; ++near) {
          if (near < seconds_.size()) seconds_[near].with_expiry = true;
        }
      }
      before = expired;
    }
  }

  // When all actors have ended.
  SteadyLoad Finish() {
    for (std::size_t i = 0; i < limit_; ++i) {
      const LoggedSecond& second = seconds_[i];
      if (second.read_after > std::chrono::seconds(1)) {
        ++load_.late_seconds;
        LogWarning("second {} of the run: committed after {} ms, read by all after {} ms", i,
                   second.committed_after / std::chrono::milliseconds(1),
                   second.read_after / std::chrono::milliseconds(1));
      } else if (second.committed == true && second.reads == options_.readers) {
        ++load_.timely_seconds;
      }
      const Duration done_after = std::max(second.committed_after, second.read_after);
      load_.backlog = std::max(load_.backlog, EndOf(i) + done_after - EndOf(limit_ - 1));
      (second.with_expiry ? load_.puts_with_expiry : load_.puts_without_expiry).Merge(second.puts);
    }
    load_.seconds = std::chrono::duration<double>(Since(EndOf(0))).count();
    return std::move(load_);
  }

 private:
  struct Written {
    std::uint64_t events = 0;
    std::uint64_t raw_bytes = 0;
    std::uint64_t value_bytes = 0;
  };
  struct LoggedSecond {
    LatencyHistogram puts;
    std::optional<bool> committed;  // nullopt: it is being written
    bool with_expiry = false;
    Duration committed_after = {};
    Duration read_after = {};  // by the last reader
    std::uint64_t reads = 0;   // that succeeded
  };

  Epoch EpochOf(std::uint64_t i) const { return Epoch(first_.value() + i); }
  WallTime EndOf(std::uint64_t i) const {
    return WallTime(std::chrono::seconds(first_.value() + i + 1));
  }
  static Duration Since(WallTime time) {
    return std::max<Duration>(SystemClock().WallNow() - time, Duration::zero());
  }
  static void SleepUntil(WallTime time) {
    std::this_thread::sleep_for(time - SystemClock().WallNow());
  }

  void NoteCommit(std::uint64_t i, const Status& status, const Written& written) {
    const std::scoped_lock lock(mutex_);
    load_.commits.Add(status, Since(EndOf(i)));
    if (status.ok()) {
      load_.events_written += written.events;
      load_.raw_bytes_written += written.raw_bytes;
      load_.bytes_written += written.value_bytes;
    }
    seconds_[i].committed = status.ok();
    seconds_[i].committed_after = Since(EndOf(i));
    committed_.notify_all();
  }

  bool Begin(std::uint64_t i) {
    const std::scoped_lock lock(mutex_);
    if (i >= limit_) return false;
    begun_ = i + 1;
    load_.logger_lag = std::max(load_.logger_lag, Since(EndOf(i)));
    return true;
  }

  bool GivesUp() {
    if (SystemClock().WallNow() <= EndOf(limit_ + kBacklogPatienceSeconds)) return false;
    const std::scoped_lock lock(mutex_);
    load_.backlog_ended = false;
    return true;
  }

  // All puts have about `put_bytes`.
  void AwaitRoom(std::uint64_t put_bytes) {
    std::unique_lock lock(mutex_);
    put_ended_.wait(lock, [&] {
      return puts_in_flight_ < kLoggerMaxPuts && puts_in_flight_ * put_bytes < kLoggerMaxBytes;
    });
    ++puts_in_flight_;
  }

  void NotePut(std::uint64_t i, const Status& status) {
    const std::scoped_lock lock(mutex_);
    load_.puts.Add(status, Since(EndOf(i)));
    if (status.ok()) seconds_[i].puts.Add(Since(EndOf(i)));
    --puts_in_flight_;
    put_ended_.notify_one();
  }

  void NoteReadable(std::uint64_t i, bool succeeded) {
    const std::scoped_lock lock(mutex_);
    seconds_[i].reads += succeeded ? 1 : 0;
    seconds_[i].read_after = Since(EndOf(i));
  }

  bool AwaitCommit(std::uint64_t i) {
    std::unique_lock lock(mutex_);
    committed_.wait(lock, [&] { return i >= limit_ || seconds_[i].committed.has_value(); });
    return seconds_[i].committed == true;
  }

  void NoteRead(SteadyCalls* calls, const StatusOr<std::uint64_t>& bytes, WallTime since) {
    const std::scoped_lock lock(mutex_);
    calls->Add(bytes.status(), Since(since));
    load_.bytes_read += bytes.value_or(0);
  }

  void Ask(Client* client, const std::string& sql, SteadyCalls* calls) {
    const WallTime began = SystemClock().WallNow();
    const Status status = client->Query({.sql = sql}).status();
    const std::scoped_lock lock(mutex_);
    calls->Add(status, Since(began));
  }

  const SteadyOptions& options_;
  const Epoch first_;
  std::mutex mutex_;
  std::condition_variable committed_;
  std::atomic<std::uint64_t> limit_;  // of the seconds; changes under mutex_
  std::uint64_t begun_ = 0;
  std::condition_variable put_ended_;
  std::uint64_t puts_in_flight_ = 0;
  std::vector<LoggedSecond> seconds_;
  SteadyLoad load_;
};

Status CreateSteadyFollowers(const ClientOptions& connection, Epoch since) {
  ASSIGN_OR_RETURN(const auto catalog, Catalog::Connect(connection));
  v1::CreateGroupRequest group;
  group.set_name(kSteadyGroup);
  group.set_bucket(kSteadyBucket);
  group.set_types(kFollowedType);
  group.set_since(since.value());
  RETURN_IF_ERROR(catalog->CreateGroup(group).status());
  v1::CreateViewRequest view;
  view.set_name(kSteadyView);
  view.set_sql(
      fmt::format("SELECT date_bin('1 min', time) AS t, page, count(*) AS n, avg(ms) AS ms FROM {} "
                  "WHERE type = '{}' GROUP BY t, page",
                  kSteadyBucket, kFollowedType));
  view.set_since(since.value());
  return catalog->CreateView(view).status();
}

}  // namespace

void SteadyCalls::Add(const Status& status, Duration time) {
  if (status.ok()) {
    took.Add(time);
  } else if (failed++ == 0) {
    first_failure = status;
  }
}

StatusOr<SteadyLoad> RunSteadyLoad(const SteadyOptions& options, const SteadyChunks& chunks,
                                   const ClientOptions& connection, Epoch first) {
  RETURN_IF_ERROR(CreateSteadyFollowers(connection, first));
  ASSIGN_OR_RETURN(const auto meter, NodeMeter::Make(connection));
  constexpr std::size_t kOtherActors = 5;  // than the readers
  ASSIGN_OR_RETURN(auto clients, ConnectClients(connection, kOtherActors + options.readers));
  // The dashboard is open before the run, so the nodes know which fields are in use.
  RETURN_IF_ERROR(clients[0]->Query({.sql = kTopUsersPanel[0]}).status());
  for (const char* panel : kOtherPanels) {
    RETURN_IF_ERROR(clients[0]->Query({.sql = panel}).status());
  }
  if (options.searches) RETURN_IF_ERROR(clients[0]->Query({.sql = kSearchPanel[0]}).status());
  std::this_thread::sleep_for(WallTime(std::chrono::seconds(first.value())) -
                              SystemClock().WallNow());
  first = std::max(first, Epoch(WallSeconds(SystemClock().WallNow())));
  ASSIGN_OR_RETURN(const std::vector<NodeUsage> before, meter->Read());
  SteadyActors actors(options, first);
  {
    std::vector<std::jthread> threads;
    threads.emplace_back([&] { actors.Log(clients[0].get(), chunks); });
    threads.emplace_back([&] { actors.Watch(clients[1].get(), /*has_view=*/true); });
    threads.emplace_back([&] { actors.Consume(clients[2].get()); });
    threads.emplace_back(
        [&] { actors.WatchPanels(clients[3].get(), kTopUsersPanel, 0, &SteadyLoad::top_users); });
    threads.emplace_back([&] {
      const std::uint64_t between = std::min(kPanelEverySeconds, options.seconds) / 2;
      actors.WatchPanels(clients[4].get(), kOtherPanels, between, &SteadyLoad::other_panels);
    });
    if (options.searches) {
      threads.emplace_back(
          [&] { actors.WatchPanels(clients[4].get(), kSearchPanel, 2, &SteadyLoad::searches); });
    }
    threads.emplace_back([&] { actors.Meter(meter.get()); });
    for (std::size_t i = kOtherActors; i < clients.size(); ++i) {
      threads.emplace_back([&, i] { actors.Read(clients[i].get(), i); });
    }
  }
  SteadyLoad load = actors.Finish();
  clients.clear();  // their callbacks use `actors`
  ASSIGN_OR_RETURN(load.nodes, meter->ReadSince(before));
  return load;
}

StatusOr<SteadyLoad> RunMainJob(const SteadyOptions& options, const SteadyChunks& chunks,
                                const ClientOptions& connection, const HttpNodes& http,
                                bool writes_blobs, const std::function<Status()>& meanwhile) {
  ASSIGN_OR_RETURN(auto clients, ConnectClients(connection, 1 + options.readers));
  // `meanwhile` begins half a second before the first write.
  constexpr auto kLead = std::chrono::milliseconds(500);
  // Spread loggers write during their second, which must not have begun.
  const bool is_spread = options.loggers > 0;
  const std::uint64_t first = WallSeconds(SystemClock().WallNow() + kLead) + (is_spread ? 1 : 0);
  const bool is_complete = options.follow == SteadyReaders::kComplete;
  BlobLogger blobs(http, is_spread, /*is_named=*/is_complete);
  SteadyActors actors(options, Epoch(first));
  std::vector<std::jthread> threads;
  threads.emplace_back(
      [&] { actors.Log(clients[0].get(), chunks, writes_blobs ? &blobs : nullptr); });
  for (std::size_t i = 1; i < clients.size(); ++i) {
    threads.emplace_back([&, i] {
      if (options.follow == SteadyReaders::kWokenByLogger) return actors.Read(clients[i].get(), i);
      actors.Follow([&](const SteadyFollower& follower) {
        return options.follow == SteadyReaders::kClientTails
                   ? FollowByClient(clients[i].get(), follower)
                   : FollowByHttp(http, i, follower, is_complete);
      });
    });
  }
  // They begin a second earlier than one logger, and would otherwise write one more.
  const Duration offset = is_spread ? -kLead : kLead;
  std::this_thread::sleep_for(WallTime(std::chrono::seconds(first)) + offset -
                              SystemClock().WallNow());
  const Status status = meanwhile();
  actors.End();
  threads.clear();
  clients.clear();  // their callbacks use `actors`
  RETURN_IF_ERROR(status);
  SteadyLoad load = actors.Finish();
  RETURN_IF_ERROR(blobs.Leave());
  return load;
}

StatusOr<SteadyLoad> RunDashboard(const SteadyOptions& options, const ClientOptions& connection) {
  ASSIGN_OR_RETURN(const auto clients, ConnectClients(connection, 2));
  SteadyOptions alone = options;
  alone.beside.clear();
  const std::uint64_t first = WallSeconds(SystemClock().WallNow());
  SteadyActors actors(alone, Epoch(first));
  {
    const std::jthread counts([&] { actors.Watch(clients[0].get(), /*has_view=*/false); });
    actors.WatchPanels(clients[1].get(), kTopUsersPanel, 0, &SteadyLoad::top_users);
  }
  std::this_thread::sleep_for(WallTime(std::chrono::seconds(first + options.seconds)) +
                              std::chrono::milliseconds(500) - SystemClock().WallNow());
  return actors.Finish();
}

StatusOr<BenchClients> ConnectClients(ClientOptions connection, std::size_t count) {
  BenchClients clients(count);
  for (auto& client : clients) {
    ASSIGN_OR_RETURN(client, Client::Connect(connection));
    RETURN_IF_ERROR(client->ListBuckets().status());  // connects
    if (!connection.ring_aware) {
      std::rotate(connection.endpoints.begin(), connection.endpoints.begin() + 1,
                  connection.endpoints.end());
    }
  }
  return clients;
}

}  // namespace carillon
