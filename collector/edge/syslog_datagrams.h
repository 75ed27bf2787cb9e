#pragma once

#include <memory>

#include "collector/dialects/event_batch.h"
#include "collector/edge/stream_server.h"

namespace carillon {

// Receives syslog over UDP (RFC 5426), one message per datagram, which is the default of Cisco's,
// Aruba's, and most other devices. UDP has no backpressure. Messages that a quota or a full spool
// refuses are dropped, counted, and logged, as are those that overflow the socket's buffer.
//
// Threads: only the thread of the event loop that polls the socket, except for Open.
class SyslogDatagrams final : public LoopMember,
                              public std::enable_shared_from_this<SyslogDatagrams> {
 public:
  // The objects in `context` outlive the result. UNAVAILABLE: the socket cannot be opened or bound.
  static StatusOr<std::shared_ptr<SyslogDatagrams>> Open(const StreamContext& context,
                                                         const SocketAddress& at);
  ~SyslogDatagrams() override;

  void Start();

  void OnReady(bool readable, bool writable) override;
  void Tick(Instant /*now*/) override {}
  // Processes the datagrams that have arrived, and closes the socket.
  void Drain() override;
  void Close() override;

 private:
  SyslogDatagrams(const StreamContext& context, int descriptor)
      : context_(context), descriptor_(descriptor) {}
  void ReadSome();
  void Keep(std::shared_ptr<SentEvents> events, const std::string& address, std::size_t bytes);
  void HandleOutcome(const SentEvents& events, const Admission& admission,
                     const std::string& address, const Status& status);

  const StreamContext context_;
  int descriptor_;
};

}  // namespace carillon
