// A client that knows the ring, and a real node: what it asks goes by frames.
#include "server/api/frame_calls.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <future>
#include <thread>

#include "base/checksum.h"
#include "base/model/arrived_error.h"
#include "base/model/error_reason.h"
#include "base/model/removed_chunk.h"
#include "base/process/flush_scope.h"
#include "carillon/v1/events.pb.h"
#include "client/client.h"
#include "client/transport/conversion.h"
#include "client/transport/node_frames.h"
#include "net/frames/call.h"
#include "proto/wire.h"
#include "server/api/acceptor.h"
#include "server/api/grpc_server.h"
#include "server/peer/peer_server.h"

namespace carillon {
namespace {

using testing::HasSubstr;
using testing::Not;

constexpr Duration kLong = std::chrono::minutes(10);

// A node of a cluster of its own, with its sockets.
class FrameCallsTest : public testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = (std::filesystem::temp_directory_path() / "carillon-api-XXXXXX").string();
    ASSERT_NE(::mkdtemp(pattern.data()), nullptr);
    directory_ = pattern;
    auto acceptor = Acceptor::Listen({.address = "127.0.0.1:0"}, &acceptor_metrics_);
    ASSERT_TRUE(acceptor.ok());
    ServerCoreOptions options;
    options.directories = {directory_ + "/data"};
    options.address = (*acceptor)->address();
    options.store.ballast_bytes = 0;
    options.store.min_free = 0;
    options.store.allocate_bytes = 1u << 20;
    options.threads.scrub_bytes_per_second = 0;
    auto core = ServerCore::Open(std::move(options));
    ASSERT_TRUE(core.ok()) << ToString(core.status());
    core_ = *std::move(core);
    calls_ = std::make_unique<FrameCalls>(core_->node(), core_->metrics(), core_->gate());
    peers_ = PeerServer::Start(core_->node(), calls_.get(), core_->metrics(), {}, /*threads=*/3);
    auto server = GrpcServer::Start(*std::move(acceptor), core_.get(), peers_.get());
    ASSERT_TRUE(server.ok()) << ToString(server.status());
    server_ = *std::move(server);
    auto client = Client::Connect({.endpoints = {server_->address()}});
    ASSERT_TRUE(client.ok());
    client_ = *std::move(client);
  }

  void TearDown() override {
    client_.reset();
    server_->Stop(Duration::zero());
    peers_->Stop();
    (void)core_->Stop();
    server_.reset();
    core_.reset();
    std::error_code ignored;
    std::filesystem::remove_all(directory_, ignored);
  }

  static ChunkKey Key(std::uint64_t number) {
    static const Epoch kSecond(WallSeconds(SystemClock().WallNow()) - 10);
    return {.epoch = kSecond, .dc = "1", .cell = "cell0", .type = "WEB", .number = number};
  }
  std::string metrics() { return core_->metrics()->Render(); }

  // The answer to a call with these bytes.
  StatusOr<SharedBytes> Call(Bytes body) {
    std::promise<StatusOr<SharedBytes>> answer;
    FrameLinks links({.max_reply_bytes = kMaxCallBytes});
    links.Ask(server_->address(), 0, FrameKind::kCall, Rope(std::move(body)), kLong,
              [&answer](StatusOr<SharedBytes> body) { answer.set_value(std::move(body)); });
    return answer.get_future().get();
  }

  // What the node itself says of a chunk, right after it has served another get.
  wire::GetChunksResponse GetAmongOthers(const ChunkKey& key, std::optional<std::uint32_t> crc) {
    const ChunkKey other = Key(1'000'000);
    EXPECT_TRUE(client_->PutChunk("events", other, SharedBytes(Bytes("other"))).ok());
    EXPECT_TRUE(client_->GetChunk("events", other).ok());
    v1::GetChunkRequest request;
    request.set_bucket("events");
    request.set_key(ToString(key));
    if (crc) request.set_value_crc32c(*crc);
    const Rope call = EncodeCall(CallMethod::kGetChunk, Rope(request.SerializeAsString()));
    return wire::DecodeGetChunksResponse(Rope(Call(call.Flatten()).value())).value();
  }

  // Changes one byte of `value` in the segment that holds it.
  void Damage(const Bytes& value) const {
    for (const auto& entry : std::filesystem::directory_iterator(directory_ + "/data/segments")) {
      std::fstream file(entry.path(), std::ios::in | std::ios::out | std::ios::binary);
      const std::size_t at = Bytes(std::istreambuf_iterator<char>(file), {}).find(value);
      if (at != Bytes::npos) file.seekp(static_cast<std::streamoff>(at)).put('!');
    }
  }

  std::string directory_;
  Metrics acceptor_metrics_;
  std::unique_ptr<FrameCalls> calls_;
  std::unique_ptr<PeerServer> peers_;
  std::unique_ptr<ServerCore> core_;
  std::unique_ptr<GrpcServer> server_;
  std::unique_ptr<Client> client_;
};

TEST_F(FrameCallsTest, AClientSeesWhatHasChanged) {
  const ChunkKey key = Key(1);
  const std::string cursor = client_->ListChanges("events", "").value().cursor;
  ASSERT_TRUE(client_->PutChunk("events", key, SharedBytes("value")).ok());
  Commit commit{.bucket = "events", .epoch = key.epoch, .dc = key.dc};
  commit.chunks = {{.key = key, .events = 1, .value_bytes = 5, .value_crc = Crc32c("value")}};
  ASSERT_TRUE(client_->CommitSecond(commit).ok());
  const BucketChanges changes = client_->ListChanges("events", cursor).value();
  EXPECT_EQ(changes.added, AddedChunks({{key.epoch, {ChunkKeyHash(key)}}}));
  ASSERT_TRUE(client_->CommitSecond(commit).ok());
  EXPECT_TRUE(client_->ListChanges("events", changes.cursor).value().added.empty()) << "a repeat";
  EXPECT_EQ(client_->ListChanges("", "").status().code(), StatusCode::kInvalidArgument);

  ListQuery query{.range = EpochsFrom(0, kMaxEpoch), .omit_chunks = true};
  EXPECT_TRUE(client_->ListSeconds(query).value().seconds.at(0).chunks.empty());
  const auto tokens = client_->ListHours("events", query.range).value().tokens;
  EXPECT_EQ(tokens.size(), 1U);
  commit.chunks = {RemovalLine(key)};
  ASSERT_TRUE(client_->CommitSecond(commit).ok());
  EXPECT_NE(client_->ListHours("events", query.range).value().tokens, tokens);
  query.omit_chunks = false;
  EXPECT_EQ(client_->ListSeconds(query).value().removed, std::vector{key});
}

TEST_F(FrameCallsTest, PutsCommitsAndGetsByFrames) {
  const ChunkKey key = Key(1);
  const Bytes value(100'000, 'v');
  const auto put = client_->PutChunk("events", key, SharedBytes(value));
  ASSERT_TRUE(put.ok()) << put.status();
  EXPECT_FALSE(put->already_stored);
  EXPECT_EQ(put->replicas_written, 1u);
  Commit commit{.bucket = "events", .epoch = key.epoch, .dc = key.dc};
  commit.chunks.push_back({.key = key,
                           .events = 1,
                           .raw_bytes = 1,
                           .value_bytes = 100'000,
                           .value_crc = Crc32c(value)});
  EXPECT_TRUE(client_->CommitSecond(commit).ok());
  const auto got = client_->GetChunk("events", key);
  ASSERT_TRUE(got.ok()) << got.status();
  EXPECT_EQ(*got, value);
  for (const char* method : {"PutChunk", "CommitSecond", "GetChunk"}) {
    EXPECT_THAT(metrics(),
                HasSubstr(fmt::format(
                    R"(carillon_requests_total{{api="frames",code="OK",method="{}"}} 1)", method)));
  }
  EXPECT_THAT(metrics(), Not(HasSubstr(R"(api="grpc",code="OK",method="PutChunk")")));
}

TEST_F(FrameCallsTest, GetsManyInTheOrderOfTheirKeysAndSaysWhichAreMissing) {
  std::vector<ChunkKey> keys;
  for (std::uint64_t number = 0; number < 100; ++number) {
    keys.push_back(Key(number));
    if (number % 10 == 7) continue;
    ASSERT_TRUE(
        client_
            ->PutChunk("events", keys.back(), SharedBytes(Bytes(20'000, static_cast<char>(number))))
            .ok());
  }
  std::uint64_t next = 0;
  const Status status =
      client_->GetChunks("events", keys, [&](const ChunkKey& key, const StatusOr<Bytes>& value) {
        EXPECT_EQ(key.number, next);
        if (next % 10 == 7) {
          EXPECT_EQ(value.status().code(), StatusCode::kNotFound);
        } else {
          EXPECT_TRUE(value.ok() && *value == Bytes(20'000, static_cast<char>(next)));
        }
        ++next;
      });
  EXPECT_TRUE(status.ok()) << status;
  EXPECT_EQ(next, 100u);
}

TEST_F(FrameCallsTest, AGetThatFollowsAnotherGivesOnlyIntactBytesThatAreListed) {
  const ChunkKey key = Key(1);
  const Bytes value = "a value that is stored nowhere else";
  ASSERT_TRUE(client_->PutChunk("events", key, SharedBytes(value)).ok());
  EXPECT_EQ(GetAmongOthers(key, Crc32c(value)).value.Flatten(), value);
  const auto expect_loss = [](const wire::GetChunksResponse& answer) {
    EXPECT_EQ(static_cast<StatusCode>(answer.code), StatusCode::kDataLoss) << answer.message;
    EXPECT_EQ(answer.value.size(), 0U);
  };
  expect_loss(GetAmongOthers(key, Crc32c(value) + 1));
  Damage(value);
  expect_loss(GetAmongOthers(key, std::nullopt));
}

TEST_F(FrameCallsTest, AGetThatFollowsAnotherDoesNotGiveARemovedChunk) {
  const ChunkKey key = Key(1);
  ASSERT_TRUE(client_->PutChunk("events", key, SharedBytes(Bytes("value"))).ok());
  Commit commit{.bucket = "events", .epoch = key.epoch, .dc = key.dc};
  commit.chunks = {RemovalLine(key)};
  ASSERT_TRUE(client_->CommitSecond(commit).ok());
  const wire::GetChunksResponse answer = GetAmongOthers(key, std::nullopt);
  EXPECT_TRUE(SaysRemoved(ArrivedError(static_cast<StatusCode>(answer.code), answer.message)));
}

TEST_F(FrameCallsTest, ClientsOnSeveralThreadsGetWhatTheyHavePut) {
  std::vector<std::jthread> threads;
  for (std::uint64_t t = 0; t < 4; ++t) {
    threads.emplace_back([this, t] {
      const auto client = Client::Connect({.endpoints = {server_->address()}}).value();
      for (std::uint64_t i = 0; i < 5; ++i) {
        const ChunkKey key = Key(t * 100 + i);
        const Bytes value(100'000 + i, static_cast<char>('a' + t));
        ASSERT_TRUE(client->PutChunk("events", key, SharedBytes(value)).ok());
        for (int again = 0; again < 20; ++again) {
          ASSERT_TRUE(client->GetChunk("events", key).value_or("") == value);
        }
      }
    });
  }
}

TEST_F(FrameCallsTest, SmallChunksTravelTogetherAndARefusedOneFailsAlone) {
  ASSERT_TRUE(client_->PutChunk("events", Key(5), SharedBytes(Bytes("other"))).ok());
  std::atomic<int> stored = 0, refused = 0;
  for (std::uint64_t i = 0; i < 1000; ++i) {
    client_->PutChunkAsync("events", Key(i), SharedBytes(Bytes("v")),
                           [&](const StatusOr<PutReply>& reply) {
                             stored += reply.ok() ? 1 : 0;
                             refused += reply.status().code() == StatusCode::kAlreadyExists ? 1 : 0;
                           });
  }
  client_.reset();  // waits for them
  EXPECT_EQ(stored, 999);
  EXPECT_EQ(refused, 1);
  EXPECT_THAT(metrics(), HasSubstr(R"(api="frames",code="OK",method="PutChunks")"));
  EXPECT_THAT(metrics(), Not(HasSubstr(R"(method="PutChunk"})")));
}

Commit CommitOfOne(ChunkKey key, std::uint64_t seconds_before) {
  key.epoch = Epoch(key.epoch.value() - seconds_before);
  const ChunkInfo chunk{
      .key = key, .events = 1, .raw_bytes = 1, .value_bytes = 1, .value_crc = Crc32c("v")};
  return {.bucket = "events", .epoch = key.epoch, .dc = key.dc, .chunks = {chunk}};
}

TEST_F(FrameCallsTest, ManyCommitsTravelTogetherAndARefusedOneFailsAlone) {
  constexpr std::uint64_t kSeconds = 100;
  std::atomic<std::uint64_t> committed = 0, refused = 0;
  for (std::uint64_t i = 0; i < kSeconds; ++i) {
    if (i == 50) continue;
    ASSERT_TRUE(
        client_->PutChunk("events", CommitOfOne(Key(1), i).chunks[0].key, SharedBytes(Bytes("v")))
            .ok());
  }
  {
    const FlushScope together;  // no commit ends before the last has begun
    for (std::uint64_t i = 0; i < kSeconds; ++i) {
      client_->CommitSecondAsync(CommitOfOne(Key(1), i), [&](const Status& status) {
        committed += status.ok() ? 1 : 0;
        refused += ErrorReasonOf(status) == "CHUNK_NOT_STORED" ? 1 : 0;
      });
    }
  }
  client_.reset();  // waits for them
  EXPECT_EQ(committed, kSeconds - 1);
  EXPECT_EQ(refused, 1);
  EXPECT_THAT(metrics(), HasSubstr(R"(api="frames",code="OK",method="CommitSecond"} 4)"
                                   "\n"));
}

TEST_F(FrameCallsTest, ABatchCommitsAfterItsChunksAndARepeatChangesNothing) {
  v1::PutChunksRequest request;
  request.set_bucket("events");
  for (std::uint64_t i = 0; i < 5; ++i) {
    const Commit commit = CommitOfOne(Key(1), i);
    v1::ChunkToPut* const chunk = request.add_chunks();
    chunk->set_key(ToString(commit.chunks[0].key));
    chunk->set_value("v");
    chunk->set_value_crc32c(Crc32c(i == 1 ? "damaged" : "v"));
    *request.add_commits() = ToMessage(commit);
  }
  request.mutable_commits(2)->set_bucket("rollups");
  request.mutable_commits(3)->add_removed(request.chunks(0).key());
  for (const bool is_repeat : {false, true}) {
    const Rope call = EncodeCall(CallMethod::kPutChunks, Rope(request.SerializeAsString()));
    v1::PutChunksResponse response;
    ASSERT_TRUE(response.ParseFromString(Bytes(Call(call.Flatten()).value().view())));
    std::vector<StatusCode> codes;
    for (const auto& one : response.commits()) codes.push_back(static_cast<StatusCode>(one.code()));
    using enum absl::StatusCode;
    ASSERT_THAT(codes, testing::ElementsAre(kOk, kFailedPrecondition, kInvalidArgument,
                                            kInvalidArgument, kOk));
    EXPECT_EQ(response.commits(4).already_stored(), is_repeat);
    const EpochRange all{Epoch(Key(1).epoch.value() - 5), Epoch(Key(1).epoch.value() + 1)};
    EXPECT_EQ(client_->ListSeconds({.bucket = "events", .range = all}).value().seconds.size(), 2);
  }
}

TEST_F(FrameCallsTest, ReadsARangeByFrames) {
  const ChunkKey key = Key(1);
  ASSERT_TRUE(client_->PutChunk("events", key, SharedBytes(Bytes("value"))).ok());
  Commit commit{.bucket = "events", .epoch = key.epoch, .dc = key.dc};
  commit.chunks.push_back(
      {.key = key, .events = 1, .raw_bytes = 1, .value_bytes = 5, .value_crc = Crc32c("value")});
  ASSERT_TRUE(client_->CommitSecond(commit).ok());
  const auto stream =
      client_->ReadRange({.bucket = "events", .range = {key.epoch, Epoch(key.epoch.value() + 1)}});
  const auto item = stream->Next();
  ASSERT_TRUE(item.ok() && item->has_value());
  EXPECT_EQ((*item)->value, "value");
}

TEST_F(FrameCallsTest, WhatIsMalformedIsRefusedAndTheConnectionServesOn) {
  EXPECT_EQ(Call("").status().code(), StatusCode::kInvalidArgument);
  EXPECT_EQ(Call("\x7f").status().code(), StatusCode::kUnimplemented);
  for (const char method : {'\1', '\2', '\3', '\4'}) {
    EXPECT_EQ(Call(Bytes(1, method) + "\xff\xff\xff").status().code(), StatusCode::kInvalidArgument)
        << static_cast<int>(method);
  }
  EXPECT_EQ(Call("\2").status().code(), StatusCode::kInvalidArgument) << "an empty commit";
  EXPECT_TRUE(client_->PutChunk("events", Key(1), SharedBytes(Bytes("value"))).ok());
}

}  // namespace
}  // namespace carillon
