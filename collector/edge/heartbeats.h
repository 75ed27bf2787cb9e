#pragma once

#include <memory>

#include "net/http/socket_address.h"
#include "net/http/socket_loop.h"

namespace carillon {

// Answers the datagrams by which Fluentd's out_forward looks whether a server is alive when it has
// `heartbeat_type udp`: one byte for one, at the address of the TCP side.
//
// Threads: its loop's, except Open.
class Heartbeats final : public LoopMember, public std::enable_shared_from_this<Heartbeats> {
 public:
  // UNAVAILABLE: the system would not.
  static StatusOr<std::shared_ptr<Heartbeats>> Open(SocketLoop* loop, const SocketAddress& at);
  ~Heartbeats() override;

  void Start();

  void OnReady(bool readable, bool writable) override;
  void Tick(Instant /*now*/) override {}
  void Drain() override { Close(); }
  void Close() override;

 private:
  Heartbeats(SocketLoop* loop, int descriptor) : loop_(loop), descriptor_(descriptor) {}

  SocketLoop* const loop_;
  int descriptor_;
};

}  // namespace carillon
