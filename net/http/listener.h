#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/status.h"
#include "net/http/socket_address.h"
#include "net/http/socket_loop.h"

namespace carillon {

// Accepts the connections of one listening socket, which shares its port with the sockets of other
// loops (SO_REUSEPORT). When the process is out of descriptors, it uses a reserved one to accept
// and close the connection, so that no client waits in the backlog and the loop does not spin. If
// that fails too, it pauses until the next tick.
//
// Threads: its loop's, except Open.
class Listener final : public LoopMember, public std::enable_shared_from_this<Listener> {
 public:
  using Handler = std::function<void(int descriptor)>;  // takes the descriptor over

  // Binds and listens. `shed` is called whenever a client cannot get in for lack of descriptors.
  // UNAVAILABLE: a system call failed.
  static StatusOr<std::shared_ptr<Listener>> Open(SocketLoop* loop, const SocketAddress& at,
                                                  int backlog, Handler handler,
                                                  std::function<void()> shed);
  ~Listener() override;

  SocketAddress address() const { return LocalAddressOf(descriptor_); }
  void Start();

  void OnReady(bool readable, bool writable) override;
  void Tick(Instant now) override;
  // Accepts the connections in the backlog, and closes the socket.
  void Drain() override;
  void Close() override;

 private:
  Listener(SocketLoop* loop, int descriptor, Handler handler, std::function<void()> shed);
  bool AcceptSome();  // false: it must pause
  bool ShedOne();

  SocketLoop* const loop_;
  int descriptor_;
  const Handler handler_;
  const std::function<void()> shed_;
  int reserve_;
  bool resting_ = false;
  bool shedding_ = false;  // the last accept failed for want of descriptors
};

// UNAVAILABLE: another socket listens at this address. SO_REUSEPORT would silently share the port
// with it.
Status CheckPortIsFree(const SocketAddress& at);

// "[::]:PORT" means all addresses, of IPv4 too. On a kernel without IPv6, this returns
// "0.0.0.0:PORT" for it. Any other address is returned as it is.
std::string AddressToListenOn(const std::string& address);

}  // namespace carillon
