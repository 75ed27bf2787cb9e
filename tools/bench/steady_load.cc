#include "tools/bench/steady_load.h"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "base/checksum.h"
#include "base/chunk/chunk_codec.h"
#include "base/process/log.h"
#include "base/random.h"
#include "client/admin/catalog.h"
#include "client/group_member.h"
#include "tools/bench/second_load.h"

namespace carillon {
namespace {

constexpr char kSteadyGroup[] = "steady";
constexpr char kSteadyView[] = "steady_pages";
constexpr char kFollowedType[] = "T0";
constexpr std::uint64_t kDashboardEverySeconds = 2;
constexpr std::uint64_t kTopUsersEverySeconds = 10;
// A reader that is so far behind at the end gives up the rest.
constexpr std::uint64_t kReaderPatienceSeconds = 30;

// A request to a web service: about 1 KB, with 35 fields in objects up to three deep. The fields of
// a user or a host repeat with it, and only the ids, the item, and the timings are new in each
// event.
void AppendSteadyEvent(Random* random, Bytes* lines) {
  const std::uint64_t page = random->Below(20);
  const std::uint64_t ms = random->Below(1000);
  const std::uint64_t user = random->Below(random->Below(50'000) + 1);
  const std::uint64_t item = random->Below(100'000);
  const std::uint64_t host = random->Below(40);
  *lines += fmt::format(
      R"({{"page":"p{0}","ms":{1},"trace":"{2:016x}{3:016x}","request":{{"method":"GET",)"
      R"("url":"https://shop.example.com/p{0}/items/{4}?source=search","protocol":"HTTP/2",)"
      R"("headers":{{"accept":"text/html,application/xhtml+xml,application/xml;q=0.9",)"
      R"("accept_encoding":"gzip, deflate, br","user_agent":"Mozilla/5.0 (X11; Linux x86_64) )"
      R"(AppleWebKit/537.36 Chrome/{5}.0.0.0 Safari/537.36"}}}},)",
      page, ms, random->Next(), random->Next(), item, 110 + (user % 8));
  *lines +=
      fmt::format(R"("customer":{{"id":{0},"login":"user{0}","is_admin":false,"plan":"plan{1}",)"
                  R"("profile":{{"url":"https://shop.example.com/users/user{0}","locale":"en_US",)"
                  R"("country":"C{2}"}}}},)",
                  user, user % 3, user % 30);
  *lines +=
      fmt::format(R"("span":{{"id":"{:016x}","parent":"{:016x}","request":"{:016x}{:016x}"}},)",
                  random->Next(), random->Next(), random->Next(), random->Next());
  *lines += fmt::format(
      R"("response":{{"status":{0},"bytes":{1},"content_type":"text/html; charset=utf-8",)"
      R"("cache":{{"is_hit":{2},"control":"private, max-age=0, must-revalidate"}},)"
      R"("timings":{{"database_ms":{3},"render_ms":{4}}}}},)",
      ms < 990 ? 200 : 503, 2000 + (item % 50'000), ms < 300, ms / 2, ms / 4);
  *lines += fmt::format(
      R"("server":{{"host":"web{0}.example.com","zone":"zone{1}","environment":"production",)"
      R"("service":{{"name":"storefront","version":"4.12.0","runtime":"python3.11"}},)"
      R"("pod":{{"namespace":"shop","name":"storefront-{0}","image":"shop/storefront:4.12.0"}}}}}})"
      "\n",
      host, host % 3);
}

// Events that compress to about `bytes`.
EncodedChunk SteadyChunk(std::uint64_t bytes) {
  Random random(1);
  EncodedChunk chunk;
  Bytes lines;
  while (chunk.value.size() < bytes) {
    // Each event compresses to less than this, so the size is approached from below.
    constexpr std::uint64_t kMostEventBytes = 150;
    for (std::uint64_t n = ((bytes - chunk.value.size()) / kMostEventBytes) + 1; n > 0; --n) {
      AppendSteadyEvent(&random, &lines);
      ++chunk.events;
    }
    chunk.value = EncodeChunkValue(lines);
  }
  chunk.raw_bytes = lines.size();
  return chunk;
}

// The bytes of a second that has all of its chunks.
StatusOr<std::uint64_t> ReadWholeSecond(Client* client, Epoch epoch) {
  const EpochRange range{.first = epoch, .limit = Epoch(epoch.value() + 1)};
  ASSIGN_OR_RETURN(const RangeSize read,
                   ReadWholeRange(client, {.bucket = kSteadyBucket, .range = range}));
  if (read.chunks == kSteadyChunksPerSecond) return read.bytes;
  return DataLoss("second {} has {} chunks", epoch, read.chunks);
}

// Its methods are the actors; each runs on a thread of its own. Second i is first_ + i.
class SteadyActors {
 public:
  SteadyActors(const SteadyOptions& options, Epoch first)
      : options_(options), first_(first), seconds_(options.seconds) {}

  void Log(Client* client) {
    EncodedChunk chunk = SteadyChunk(options_.bytes_per_second / kSteadyChunksPerSecond);
    const ChunkInfo like{.events = chunk.events,
                         .raw_bytes = chunk.raw_bytes,
                         .value_bytes = static_cast<std::uint32_t>(chunk.value.size()),
                         .value_crc = Crc32c(chunk.value)};
    const SharedBytes value(std::move(chunk.value));
    // No other thread uses this member.
    load_.compression_ratio = static_cast<double>(like.raw_bytes) / like.value_bytes;
    for (std::uint64_t i = 0; i < options_.seconds; ++i) {
      Commit commit = SteadySecond(EpochOf(i), like);
      commit.seal = Seal{.writer = 1, .epoch = commit.epoch};
      SleepUntil(EndOf(i));
      WriteSecond(
          client, value, std::move(commit),
          [this, i, like](const auto& outcome) { NoteCommit(i, outcome.status, like); },
          [this, i](const Status& status) {
            const std::scoped_lock lock(mutex_);
            load_.puts.Add(status, Since(EndOf(i)));
            if (status.ok()) seconds_[i].puts.Add(Since(EndOf(i)));
          });
    }
    for (std::uint64_t i = 0; i < options_.seconds; ++i) AwaitCommit(i);
  }

  void Read(Client* client, std::uint64_t seed) {
    Random random(seed);
    std::vector<std::uint64_t> committed;
    for (std::uint64_t i = 0; i < options_.seconds; ++i) {
      if (!AwaitCommit(i)) continue;
      if (SystemClock().WallNow() > EndOf(options_.seconds + kReaderPatienceSeconds)) {
        NoteRead(&load_.new_reads, DeadlineExceeded("the reader is too far behind"), EndOf(i));
        continue;
      }
      const WallTime began = SystemClock().WallNow();
      NoteRead(&load_.new_reads, ReadWholeSecond(client, EpochOf(i)), EndOf(i));
      NoteReadable(i);
      committed.push_back(i);
      SleepUntil(std::min(began + std::chrono::milliseconds(500), EndOf(i + 1)));
      const WallTime again = SystemClock().WallNow();
      const std::uint64_t older = committed[random.Below(committed.size())];
      NoteRead(&load_.old_reads, ReadWholeSecond(client, EpochOf(older)), again);
    }
  }

  void Watch(Client* client) {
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
      Ask(client, view, &load_.view_queries);
    }
  }

  // Has a thread of its own, so that a slow answer does not delay the counts.
  void WatchUsers(Client* client) {
    const std::string top = fmt::format(
        "SELECT customer.login, count(*) AS n FROM {} WHERE time > '-1m' GROUP BY 1 "
        "ORDER BY n DESC LIMIT 10",
        kSteadyBucket);
    for (std::uint64_t i = 0; i < options_.seconds; i += kTopUsersEverySeconds) {
      const WallTime due = EndOf(i) + std::chrono::milliseconds(800);
      if (i > 0 && SystemClock().WallNow() > due) continue;  // the last refresh took too long
      SleepUntil(due);
      Ask(client, top, &load_.top_users);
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
        status = client->GetChunks(
            kSteadyBucket, (*batch)->chunks,
            [&](const ChunkKey&, const StatusOr<Bytes>& value) { chunks += value.ok() ? 1 : 0; });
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
    for (std::size_t i = 0; i < seconds_.size(); ++i) {
      const LoggedSecond& second = seconds_[i];
      if (second.read_after > std::chrono::seconds(1)) {
        ++load_.late_seconds;
        LogWarning("second {} of the run: committed after {} ms, read by all after {} ms", i,
                   second.committed_after / std::chrono::milliseconds(1),
                   second.read_after / std::chrono::milliseconds(1));
      }
      (second.with_expiry ? load_.puts_with_expiry : load_.puts_without_expiry).Merge(second.puts);
    }
    load_.seconds = std::chrono::duration<double>(Since(EndOf(0))).count();
    return std::move(load_);
  }

 private:
  struct LoggedSecond {
    LatencyHistogram puts;
    std::optional<bool> committed;  // nullopt: it is being written
    bool with_expiry = false;
    Duration committed_after = {};
    Duration read_after = {};  // by the last reader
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

  void NoteCommit(std::uint64_t i, const Status& status, const ChunkInfo& like) {
    const std::scoped_lock lock(mutex_);
    load_.commits.Add(status, Since(EndOf(i)));
    if (status.ok()) {
      load_.events_written += like.events * kSteadyChunksPerSecond;
      load_.bytes_written += like.value_bytes * kSteadyChunksPerSecond;
    }
    seconds_[i].committed = status.ok();
    seconds_[i].committed_after = Since(EndOf(i));
    committed_.notify_all();
  }

  void NoteReadable(std::uint64_t i) {
    const std::scoped_lock lock(mutex_);
    seconds_[i].read_after = Since(EndOf(i));
  }

  bool AwaitCommit(std::uint64_t i) {
    std::unique_lock lock(mutex_);
    committed_.wait(lock, [&] { return seconds_[i].committed.has_value(); });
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

StatusOr<SteadyLoad> RunSteadyLoad(const SteadyOptions& options, const ClientOptions& connection,
                                   Epoch first) {
  RETURN_IF_ERROR(CreateSteadyFollowers(connection, first));
  ASSIGN_OR_RETURN(const auto meter, NodeMeter::Make(connection));
  std::vector<std::unique_ptr<Client>> clients(4 + options.readers);
  for (auto& client : clients) {
    ASSIGN_OR_RETURN(client, Client::Connect(connection));
    RETURN_IF_ERROR(client->ListBuckets().status());  // connects
  }
  std::this_thread::sleep_for(WallTime(std::chrono::seconds(first.value())) -
                              SystemClock().WallNow());
  first = std::max(first, Epoch(WallSeconds(SystemClock().WallNow())));
  ASSIGN_OR_RETURN(const std::vector<NodeUsage> before, meter->Read());
  SteadyActors actors(options, first);
  {
    std::vector<std::jthread> threads;
    threads.emplace_back([&] { actors.Log(clients[0].get()); });
    threads.emplace_back([&] { actors.Watch(clients[1].get()); });
    threads.emplace_back([&] { actors.Consume(clients[2].get()); });
    threads.emplace_back([&] { actors.WatchUsers(clients[3].get()); });
    threads.emplace_back([&] { actors.Meter(meter.get()); });
    for (std::size_t i = 4; i < clients.size(); ++i) {
      threads.emplace_back([&, i] { actors.Read(clients[i].get(), i); });
    }
  }
  SteadyLoad load = actors.Finish();
  clients.clear();  // their callbacks use `actors`
  ASSIGN_OR_RETURN(load.nodes, meter->ReadSince(before));
  return load;
}

}  // namespace carillon
