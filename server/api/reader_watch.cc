#include "server/api/reader_watch.h"

#include <optional>
#include <string_view>
#include <vector>

#include <grpc/grpc.h>
#include <grpcpp/support/byte_buffer.h>

#include "base/process/log.h"
#include "net/http/server_limits.h"
#include "proto/byte_buffer.h"
#include "server/api/request_parser.h"
#include "server/api/status_codec.h"

namespace carillon {
namespace {

using grpc::experimental::InterceptionHookPoints;
using grpc::experimental::ServerRpcInfo;

std::shared_ptr<grpc_call> ShareCall(grpc::ServerContextBase* context) {
  grpc_call_ref(context->c_call());
  return {context->c_call(), grpc_call_unref};
}

// Lives as long as its call.
class ResponseInterceptor final : public grpc::experimental::Interceptor {
 public:
  ResponseInterceptor(ReaderWatch* watch, grpc::ServerContextBase* context)
      : watch_(watch), context_(context) {}

  // A unary call sends its message and its status in one batch.
  void Intercept(grpc::experimental::InterceptorBatchMethods* batch) override {
    if (batch->QueryInterceptionHookPoint(InterceptionHookPoints::PRE_SEND_MESSAGE) &&
        batch->QueryInterceptionHookPoint(InterceptionHookPoints::PRE_SEND_STATUS)) {
      grpc::ByteBuffer* const message = batch->GetSerializedSendMessage();
      if (const Status status = Hold(message->Length()); !status.ok()) {
        message->Clear();
        batch->ModifySendStatus(ToGrpc(status));
      }
    }
    batch->Proceed();
  }

 private:
  Status Hold(std::size_t bytes) {
    constexpr std::size_t kFreeBytes = 16 << 10;  // no more than the call itself takes
    if (bytes <= kFreeBytes) return OkStatus();
    reader_.emplace(watch_, context_);
    reader_->BeginWrite();
    return reader_->Hold(2 * bytes);  // the message, and what it was serialized from
  }

  ReaderWatch* const watch_;
  grpc::ServerContextBase* const context_;
  std::optional<ReaderWatch::Reader> reader_;
};

// gRPC's own health service takes its request as bytes, which the server does not decompress.
class HealthInterceptor final : public grpc::experimental::Interceptor {
 public:
  void Intercept(grpc::experimental::InterceptorBatchMethods* batch) override {
    if (batch->QueryInterceptionHookPoint(InterceptionHookPoints::POST_RECV_MESSAGE)) {
      auto* const request = static_cast<grpc::ByteBuffer*>(batch->GetRecvMessage());
      if (request != nullptr && request->Length() > 0) {
        if (auto bytes = UnpackRequest(*request); bytes.ok()) *request = ToByteBuffer(*bytes);
      }
    }
    batch->Proceed();
  }
};

class ResponseInterceptors final : public grpc::experimental::ServerInterceptorFactoryInterface {
 public:
  explicit ResponseInterceptors(ReaderWatch* watch) : watch_(watch) {}

  grpc::experimental::Interceptor* CreateServerInterceptor(ServerRpcInfo* call) override {
    const std::string_view method = call->method() == nullptr ? "" : call->method();
    if (method == "/grpc.health.v1.Health/Check" || method == "/grpc.health.v1.Health/Watch") {
      return new HealthInterceptor;
    }
    if (call->type() != ServerRpcInfo::Type::UNARY) return nullptr;
    // Writes do not pay for it, and their acknowledgements are never withheld.
    const bool is_write = method.ends_with("/PutChunk") || method.ends_with("/CommitSecond") ||
                          method.ends_with("/Claim") || method.ends_with("/PutSecond");
    return is_write ? nullptr : new ResponseInterceptor(watch_, call->server_context());
  }

 private:
  ReaderWatch* const watch_;
};

}  // namespace

ReaderWatch::Reader::Reader(ReaderWatch* watch, grpc::ServerContextBase* context)
    : watch_(watch), call_(ShareCall(context)), lease_(watch->budget_) {
  const std::lock_guard lock(watch_->mutex_);
  watch_->readers_.insert(this);
}

ReaderWatch::Reader::~Reader() {
  const std::lock_guard lock(watch_->mutex_);
  watch_->readers_.erase(this);
  // Under the lock: the watch may be destroyed as soon as it is released.
  if (watch_->readers_.empty()) watch_->none_left_.notify_all();
}

ReaderWatch::~ReaderWatch() {
  std::unique_lock lock(mutex_);
  none_left_.wait(lock, [this] { return readers_.empty(); });
}

void ReaderWatch::EndStalled(Instant now) {
  if (!budget_->is_short()) return;
  std::vector<std::shared_ptr<grpc_call>> stalled;
  {
    const std::lock_guard lock(mutex_);
    for (Reader* reader : readers_) {
      if (reader->waits_since_.load() > now - kStalledReaderTimeout) continue;
      reader->EndWrite();
      stalled.push_back(reader->call_);
    }
  }
  if (stalled.empty()) return;
  LogWarning("memory for responses is short: ending {} calls whose clients do not read",
             stalled.size());
  // Outside the lock: a call may end on this thread.
  for (const std::shared_ptr<grpc_call>& call : stalled) {
    (void)grpc_call_cancel_with_status(
        call.get(), GRPC_STATUS_UNAVAILABLE,
        "the client stopped reading while the node was short of memory for responses", nullptr);
  }
}

std::unique_ptr<grpc::experimental::ServerInterceptorFactoryInterface>
ReaderWatch::NewInterceptors() {
  return std::make_unique<ResponseInterceptors>(this);
}

}  // namespace carillon
