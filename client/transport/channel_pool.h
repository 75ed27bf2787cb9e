#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>

#include <grpcpp/channel.h>
#include <grpcpp/security/credentials.h>

#include "client/transport/security.h"

namespace carillon {

inline constexpr int kMaxReceivedMessageBytes = 16 << 20;

// One channel an endpoint, connected when first used and kept until the certificates change: of a
// node that is gone an idle one remains. Threads: any, also for the last reference to a channel.
class ChannelPool {
 public:
  explicit ChannelPool(const ClientSecurity& security);
  std::shared_ptr<grpc::Channel> To(const std::string& endpoint);

 private:
  void FollowCertificates();

  const ClientSecurity security_;
  std::mutex mutex_;
  std::shared_ptr<const TlsContext> tls_;  // null: no TLS
  std::shared_ptr<grpc::ChannelCredentials> credentials_;
  Instant next_read_{};  // of the certificates
  std::map<std::string, std::shared_ptr<grpc::Channel>> channels_;
};

}  // namespace carillon
