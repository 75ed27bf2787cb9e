#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "base/bytes.h"
#include "base/status.h"
#include "base/time/clock.h"
#include "net/frames/frame_connection.h"
#include "net/frames/frame_security.h"

namespace carillon {

// The way to one node: a connection when something is asked, what is under way on it, and what
// becomes of that when the node does not answer.
//
//   idle --Ask--> connecting --greeted--> up --closed--> idle
//                     \--failed--> resting (asks fail at once) --kFirstRest..kMaxRest--> idle
//
// Nothing is asked before the other end has said the preamble: who speaks something else is not
// sent what he would not understand, and is known for it. Nor is a node sent what is meant for
// another one that was at its address: that fails as if nobody were there. A node to and from which
// no byte moves for kSilence while something is asked of it is given up: its connection is closed.
// A dead connection can still take bytes, so it is also closed when its oldest call misses the
// deadline, and no byte has come for kSilence.
// Threads: any; the connection's work is done on `io`'s one.
class FrameLink : public std::enable_shared_from_this<FrameLink> {
 public:
  static constexpr Duration kConnectTimeout = std::chrono::seconds(2);
  static constexpr Duration kFirstRest = std::chrono::milliseconds(100);
  static constexpr Duration kMaxRest = std::chrono::seconds(2);
  // After a refused connection, which costs no wait. A node that restarts must not get the old
  // refusal once it has announced itself.
  static constexpr Duration kRestAfterRefusal = std::chrono::milliseconds(20);
  static constexpr Duration kSilence = std::chrono::seconds(13);
  static constexpr std::size_t kMaxWaitingBytes = std::size_t{64} << 20;  // while it connects
  static constexpr Duration kNoTlsFor = std::chrono::seconds(30);         // where it was not spoken

  // The body of the reply, or why there is none: UNAVAILABLE, DEADLINE_EXCEEDED, UNIMPLEMENTED (who
  // is there speaks no frames), or a refusal.
  using Done = std::function<void(StatusOr<SharedBytes>)>;

  // `address`: HOST:PORT. `io` is run by one thread and outlives the link, as `security` does.
  FrameLink(boost::asio::io_context* io, std::string address, std::size_t max_reply_bytes,
            const FrameSecurity* security = nullptr);

  // `wanted`: whom it is meant for; kNone: whoever is there. `kind`: kRequest or kCall. `done` is
  // called once, from any thread, also before this returns.
  void Ask(NodeMark wanted, FrameKind kind, Rope request, Instant now, Duration timeout, Done done);

  // Ends what is past its time; to be called often enough while busy.
  void Tick(Instant now);
  // Something is under way, or it connects.
  bool busy() const;

  // Ends everything with `why`, and whatever is asked later.
  void Stop(const Status& why);

 private:
  struct Call {
    Done done;
    Instant expires;
  };
  struct Waiting {
    NodeMark wanted = NodeMark::kNone;
    FrameKind kind = FrameKind::kRequest;
    std::uint64_t id = 0;
    Rope request;
  };
  using Ended = std::vector<Done>;

  void Connect(Instant now);
  void CloseUngreeted();
  void Resolve(std::uint64_t attempt);
  void HandleResolved(std::uint64_t attempt,
                      const boost::asio::ip::tcp::resolver::results_type& found);
  void HandleConnected(std::uint64_t attempt);
  std::unique_ptr<TlsStream> BeginTls();
  void HandleGreeted(std::uint64_t attempt, const std::shared_ptr<FrameConnection>& connection);
  void SendLoginIfNew();
  void AbandonAttempt(std::uint64_t attempt);
  void Fail(std::uint64_t attempt, const Status& why, bool was_refused = false);
  void HandleFrame(Frame frame);
  void HandleClosed(std::uint64_t attempt, const Status& why);
  bool IsUnanswered(Instant now);
  Ended TakeAll();
  static void EndAll(Ended ended, const Status& why);

  boost::asio::io_context* const io_;
  const std::string address_;
  const std::size_t max_reply_bytes_;
  const FrameSecurity* const security_;         // nullptr: no TLS, no login
  Instant no_tls_until_;                        // of io's thread
  boost::asio::ip::tcp::resolver resolver_;     // of io's thread
  boost::asio::ip::tcp::socket socket_;         // likewise, while it connects
  std::shared_ptr<FrameConnection> ungreeted_;  // likewise, until the other end has spoken

  mutable std::mutex mutex_;
  std::uint64_t next_id_ = 1;
  std::unordered_map<std::uint64_t, Call> calls_;
  std::deque<Waiting> waiting_;  // for the connection
  std::size_t waiting_bytes_ = 0;
  std::shared_ptr<FrameConnection> connection_;  // when up; of attempt_
  NodeMark other_end_ = NodeMark::kNone;         // of connection_
  std::string login_;                            // last sent on connection_
  std::uint64_t attempt_ = 0;                    // to connect; the one under way when connecting_
  bool connecting_ = false;
  Instant connect_until_;
  Instant rest_until_;
  Duration rest_{kFirstRest};
  Status last_failure_;
  std::uint64_t progress_ = 0;  // of the connection, as Tick last saw it
  Instant moved_;            // when that was seen to grow, or the node was asked after it was idle
  std::uint64_t reads_ = 0;  // of the connection, as Tick last saw them
  std::optional<Instant> unanswered_since_;  // also across calls that have expired
  Status stopped_;
};

}  // namespace carillon
