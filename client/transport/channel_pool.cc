#include "client/transport/channel_pool.h"

#include <grpc/grpc.h>
#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>
#include <grpcpp/support/client_interceptor.h>

#include "proto/byte_buffer.h"
#include "proto/transport.h"

namespace carillon {
namespace {

using grpc::experimental::ClientInterceptorFactoryInterface;
using grpc::experimental::ClientRpcInfo;
using grpc::experimental::InterceptionHookPoints;
using grpc::experimental::Interceptor;
using grpc::experimental::InterceptorBatchMethods;

// gRPC's own defaults (1 s, growing to 120 s) would outlast every retry of ours.
constexpr int kInitialReconnectMs = 50;
constexpr int kMaxReconnectMs = 1000;

grpc::ChannelArguments Arguments() {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(kMaxReceivedMessageBytes);
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, kInitialReconnectMs);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, kMaxReconnectMs);
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);  // we retry, and know what may be retried
  // A node is spoken to directly: http_proxy is for the web.
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  // Connections of one process's clients are their own: one that is shut down takes none along.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  for (const TransportArgument& argument : kTransportArguments) {
    arguments.SetInt(argument.name, argument.value);
  }
  return arguments;
}

// Says with each call who asks.
class Introduction final : public Interceptor {
 public:
  explicit Introduction(const ClientSecurity* security) : security_(security) {}
  void Intercept(InterceptorBatchMethods* methods) override {
    if (methods->QueryInterceptionHookPoint(InterceptionHookPoints::PRE_SEND_INITIAL_METADATA)) {
      methods->GetSendInitialMetadata()->emplace("authorization", security_->authorization());
    }
    methods->Proceed();
  }

 private:
  const ClientSecurity* const security_;
};

class IntroductionFactory final : public ClientInterceptorFactoryInterface {
 public:
  explicit IntroductionFactory(ClientSecurity security) : security_(std::move(security)) {}
  Interceptor* CreateClientInterceptor(ClientRpcInfo* /*info*/) override {
    return new Introduction(&security_);  // gRPC deletes it
  }

 private:
  const ClientSecurity security_;
};

// `tls` is null without TLS.
std::shared_ptr<grpc::ChannelCredentials> CredentialsOf(const TlsContext* tls) {
  if (tls == nullptr) return grpc::InsecureChannelCredentials();
  const PemFiles& files = tls->files();
  return grpc::SslCredentials({.pem_root_certs = files.authority,
                               .pem_private_key = files.key,
                               .pem_cert_chain = files.certificate});
}

// Keeps gRPC and its callback threads for the life of the process. With gRPC 1.51, the last channel
// that has made a callback call joins those threads, which crashes on one of them. Also, gRPC's
// shutdown may wait 10 s for a thread that polls.
void KeepGrpcRunning() {
  struct Holder {
    // Without credentials, a channel never connects, and fails each call.
    grpc::GenericStub stub{grpc::CreateChannel("", nullptr)};
    grpc::ClientContext context;
    grpc::ByteBuffer request = ToByteBuffer(Rope());
    grpc::ByteBuffer response;

    Holder() {
      stub.UnaryCall(&context, "/", grpc::StubOptions(), &request, &response,
                     [](const grpc::Status&) {});
    }
  };
  [[maybe_unused]] static const Holder* const holder = new Holder();  // never deleted
}

}  // namespace

ChannelPool::ChannelPool(const ClientSecurity& security)
    : security_(security), tls_(security.CurrentTls()), credentials_(CredentialsOf(tls_.get())) {
  KeepGrpcRunning();
}

// A channel keeps its credentials, so new certificates need new channels. Requires: the lock.
void ChannelPool::FollowCertificates() {
  constexpr auto kReadEvery = std::chrono::seconds(2);
  const Instant now = SystemClock().Now();
  if (now < next_read_) return;
  next_read_ = now + kReadEvery;
  std::shared_ptr<const TlsContext> current = security_.CurrentTls();
  if (current == tls_) return;
  tls_ = std::move(current);
  credentials_ = CredentialsOf(tls_.get());
  channels_.clear();
}

std::shared_ptr<grpc::Channel> ChannelPool::To(const std::string& endpoint) {
  const std::lock_guard lock(mutex_);
  if (tls_ != nullptr) FollowCertificates();
  auto& [channel, kept_until] = channels_[endpoint];
  if (!channel) {
    kept_until = SystemClock().Now() + kMinLifetime;
    std::vector<std::unique_ptr<ClientInterceptorFactoryInterface>> interceptors;
    if (!security_.authorization().empty() && security_.MayTell(endpoint)) {
      interceptors.push_back(std::make_unique<IntroductionFactory>(security_));
    }
    channel = grpc::experimental::CreateCustomChannelWithInterceptors(
        endpoint, credentials_, Arguments(), std::move(interceptors));
  }
  return channel;
}

void ChannelPool::HandleMissedDeadline(const std::string& endpoint, Instant now) {
  std::unique_lock lock(mutex_);
  auto found = channels_.find(endpoint);
  if (found == channels_.end()) return;
  const std::shared_ptr<grpc::Channel> channel = found->second.channel;
  // gRPC may run callbacks within a call of the channel, and within its destructor.
  lock.unlock();
  const bool is_connected = channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY;
  const std::lock_guard again(mutex_);
  found = channels_.find(endpoint);
  if (found == channels_.end() || found->second.channel != channel) return;
  if (!is_connected) found->second.kept_until = now + kMinLifetime;
  if (now >= found->second.kept_until) channels_.erase(found);
}

}  // namespace carillon
