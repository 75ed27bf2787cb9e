#include <signal.h>

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include "client/client.h"
#include "proto/byte_buffer.h"
#include "tools/bench/benches.h"
#include "tools/bench/callers.h"
#include "tools/bench/local_cluster.h"

namespace carillon {
namespace {

struct Load {
  std::size_t value_bytes;
  std::uint64_t outstanding;
};
constexpr Load kLoads[] = {{4'000, 64}, {100'000, 32}, {500'000, 16}};
constexpr std::size_t kKeysPerGet = 16;
constexpr std::uint64_t kGetCallers = 4;

// Sends back what it gets, whatever the method: gRPC and nothing else.
class EchoCall final : public grpc::ServerGenericBidiReactor {
 public:
  EchoCall() { StartRead(&buffer_); }
  void OnReadDone(bool ok) override {
    if (!ok) return Finish(grpc::Status::OK);
    StartWriteAndFinish(&buffer_, grpc::WriteOptions(), grpc::Status::OK);
  }
  void OnDone() override { delete this; }

 private:
  grpc::ByteBuffer buffer_;
};

class EchoService final : public grpc::CallbackGenericService {
 public:
  grpc::ServerGenericBidiReactor* CreateReactor(
      grpc::GenericCallbackServerContext* /*context*/) override {
    return new EchoCall();
  }
};

// A call of the generic client: everything it needs, until it is done.
struct EchoRequest {
  grpc::ClientContext context;
  grpc::ByteBuffer request;
  grpc::ByteBuffer response;
};

StatusOr<Measurement> MeasureEcho(const ChildProcess& echo, const SharedBytes& value,
                                  std::uint64_t outstanding, double seconds) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(-1);
  const auto channel =
      grpc::CreateCustomChannel(echo.address(), grpc::InsecureChannelCredentials(), arguments);
  grpc::GenericStub stub(channel);
  Measurement result{
      .name = "bare gRPC echo", .value_bytes = value.size(), .outstanding = outstanding};
  RETURN_IF_ERROR(result.Run(seconds, {echo.pid()}, [&](std::uint64_t, OperationDone done) {
    auto call = std::make_shared<EchoRequest>();
    call->request = ToByteBuffer(Rope(value));
    stub.UnaryCall(&call->context, "/echo/Echo", grpc::StubOptions(), &call->request,
                   &call->response, [call, done = std::move(done)](const grpc::Status& s) {
                     done({s.ok() ? OkStatus() : Unavailable("{}", s.error_message())});
                   });
  }));
  return result;
}

constexpr char kUnsynced[] = "unsynced";  // without the disk: what the path itself costs

ChunkKey KeyOf(std::uint64_t i, std::size_t size, Epoch now) {
  return {.epoch = now,
          .dc = "1",
          .cell = "c",
          .type = "BENCH",
          .subtype = std::to_string(size),
          .number = i};
}

StatusOr<Measurement> MeasurePut(Client* client, const std::string& bucket,
                                 const SharedBytes& value, std::uint64_t outstanding, Epoch now,
                                 const LocalCluster& node, double seconds) {
  Measurement result{.name = bucket == kUnsynced ? "PutChunk, sync=os" : "PutChunk, fsynced",
                     .value_bytes = value.size(),
                     .outstanding = outstanding};
  RETURN_IF_ERROR(result.Run(seconds, node.pids(), [&](std::uint64_t i, OperationDone done) {
    client->PutChunkAsync(
        bucket, KeyOf(i, value.size(), now), value,
        [done = std::move(done)](const StatusOr<PutReply>& reply) { done({reply.status()}); });
  }));
  return result;
}

// GetChunks of kKeysPerGet keys a call, kGetCallers callers at once.
StatusOr<Measurement> MeasureGet(Client* client, std::size_t size, std::uint64_t stored, Epoch now,
                                 const LocalCluster& node, double seconds) {
  const auto get = [&](std::uint64_t i) {
    std::vector<ChunkKey> keys;
    for (std::size_t k = 0; k < kKeysPerGet; ++k) {
      keys.push_back(KeyOf((i * 7919 + k * 104'729) % stored, size, now));
    }
    Status failed = OkStatus();
    const Status status =
        client->GetChunks("events", keys, [&](const ChunkKey&, const StatusOr<Bytes>& value) {
          if (!value.ok()) failed = value.status();
        });
    return status.ok() ? failed : status;
  };
  Callers callers(kGetCallers);
  Measurement result{.name = fmt::format("GetChunks, {} keys a call", kKeysPerGet),
                     .value_bytes = size,
                     .outstanding = kGetCallers};
  RETURN_IF_ERROR(result.Run(seconds, node.pids(), [&](std::uint64_t i, OperationDone done) {
    callers.Do([&get, i, done = std::move(done)] { done({get(i)}); });
  }));
  result.operations *= kKeysPerGet;
  return result;
}

}  // namespace

Status ServeEcho() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  EchoService service;
  grpc::ServerBuilder builder;
  int port = 0;
  builder.SetMaxReceiveMessageSize(-1);
  builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
  builder.RegisterCallbackGenericService(&service);
  const auto server = builder.BuildAndStart();
  if (server == nullptr) return Unavailable("cannot start the benchmark's gRPC echo server");
  fmt::print("grpc 127.0.0.1:{}\nready\n", port);
  std::fflush(stdout);
  int received = 0;
  ::sigwait(&signals, &received);
  server->Shutdown(std::chrono::system_clock::now());
  return OkStatus();
}

Status RunRpcBench(const BenchOptions& options, const Report& report) {
  ASSIGN_OR_RETURN(const auto echo, ChildProcess::Start({ProgramDirectory() + "/carillon-bench",
                                                         "--only", "echo-server"}));
  ASSIGN_OR_RETURN(const auto node, LocalCluster::Start(1, options.directory));
  ASSIGN_OR_RETURN(const auto client, Client::Connect(node->connection()));
  RETURN_IF_ERROR(client->CreateBucket(kUnsynced, {.sync = SyncMode::kOs}).status());
  for (const auto& [size, outstanding] : kLoads) {
    const SharedBytes value(Bytes(RandomBytes(size, size)));
    const Epoch now(WallSeconds(SystemClock().WallNow()));
    ASSIGN_OR_RETURN(Measurement echoed, MeasureEcho(*echo, value, outstanding, options.seconds));
    ASSIGN_OR_RETURN(Measurement unsynced, MeasurePut(client.get(), kUnsynced, value, outstanding,
                                                      now, *node, options.seconds));
    ASSIGN_OR_RETURN(Measurement put, MeasurePut(client.get(), "events", value, outstanding, now,
                                                 *node, options.seconds));
    ASSIGN_OR_RETURN(Measurement got,
                     MeasureGet(client.get(), size, put.operations, now, *node, options.seconds));
    put.baseline_mb_per_second = unsynced.baseline_mb_per_second = got.baseline_mb_per_second =
        echoed.mb_per_second();
    report(echoed);
    report(unsynced);
    report(put);
    report(got);
  }
  return OkStatus();
}

}  // namespace carillon
