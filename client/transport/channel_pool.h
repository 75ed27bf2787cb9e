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
  // Calls miss their deadlines together, and a busy node must not get a connection for each.
  static constexpr Duration kMinLifetime = std::chrono::seconds(5);

  explicit ChannelPool(const ClientSecurity& security);
  std::shared_ptr<grpc::Channel> To(const std::string& endpoint);

  // Gives later calls a new connection, because a firewall may have forgotten this one. Running
  // calls keep the old connection, which closes after the last of them. A channel that is still
  // connecting, or is younger than kMinLifetime, stays.
  void HandleMissedDeadline(const std::string& endpoint, Instant now);

 private:
  struct Entry {
    std::shared_ptr<grpc::Channel> channel;
    Instant kept_until;
  };

  void FollowCertificates();

  const ClientSecurity security_;
  std::mutex mutex_;
  std::shared_ptr<const TlsContext> tls_;  // null: no TLS
  std::shared_ptr<grpc::ChannelCredentials> credentials_;
  Instant next_read_{};  // of the certificates
  std::map<std::string, Entry> channels_;
};

}  // namespace carillon
