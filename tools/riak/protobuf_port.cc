#include <algorithm>
#include <cerrno>
#include <optional>
#include <utility>

#include "base/coding.h"
#include "net/http/peer_socket.h"
#include "tools/riak/port.h"
#include "tools/riak/protobuf_codec.h"

namespace carillon::riak {
namespace {

// The first bytes of HTTP and of TLS are greater lengths. Such a connection is closed, so that a
// web page cannot hide a frame in the body of its request.
constexpr std::size_t kMaxPlausibleFrameBytes = std::size_t{256} << 20;
// After an error, a client that is silent for so long may wait for the end (HasBareResponse).
constexpr Duration kSilenceAfterError = std::chrono::seconds(1);

struct FrameReply {
  Bytes frame;
  std::optional<Request> next = {};  // for the next page of a list
  bool is_error = false;
};

FrameReply AnswerWithFrame(Gateway* gateway, StatusOr<Request> request) {
  StatusOr<Response> response = request.ok() ? gateway->Answer(*request) : request.status();
  if (!response.ok()) return {.frame = ErrorFrame(response.status()), .is_error = true};
  const std::optional<Epoch> next_from = response->next_from;
  FrameReply reply{.frame = ResponseFrame(*request, *std::move(response))};
  if (next_from) {
    request->from = *next_from;
    reply.next = *std::move(request);
  }
  return reply;
}

// Reads a frame, has it answered, writes the reply, and only then reads on. An idle connection
// stays open, as the pools of Riak's clients expect. Threads: its loop's.
class ProtobufConnection final : public Connection,
                                 public std::enable_shared_from_this<ProtobufConnection> {
 public:
  ProtobufConnection(int descriptor, Port port, SocketLoop* loop)
      : port_(std::move(port)), loop_(loop), socket_(descriptor, nullptr) {}
  ~ProtobufConnection() override {
    port_.host->GiveBodyBytes(leased_bytes_);
    port_.host->GiveConnection();
  }
  ProtobufConnection(const ProtobufConnection&) = delete;
  ProtobufConnection& operator=(const ProtobufConnection&) = delete;

  void Start() override {
    loop_->Add(shared_from_this());
    Enter(State::kLength);
  }

  void OnReady(bool /*readable*/, bool /*writable*/) override {
    const auto self = shared_from_this();
    if (state_ == State::kAnswering) return Close();  // nothing was watched: the socket has failed
    if (state_ == State::kWriting) return Write();
    while (IsReading() && ReadSome()) {
    }
  }

  void Tick(Instant now) override {
    const bool waits_for_client = state_ != State::kAnswering && !IsIdle();
    if (waits_for_client && now - active_ > port_.host->limits().body_timeout) Close();
    if (IsIdle() && may_wait_for_end_ && now - active_ > kSilenceAfterError) Close();
  }

  void Drain() override {
    if (IsIdle()) Close();
  }

  void Close() override {
    if (std::exchange(state_, State::kClosed) == State::kClosed) return;
    loop_->Remove(this);
    socket_.Close();
  }

 private:
  enum class State : std::uint8_t { kLength, kMessage, kSkipping, kAnswering, kWriting, kClosed };

  bool IsIdle() const { return state_ == State::kLength && in_.empty(); }
  bool IsReading() const { return state_ <= State::kSkipping; }

  void Enter(State state) {
    state_ = state;
    active_ = SystemClock().Now();
    if (state == State::kLength) missing_ = kLengthBytes;
    const std::pair watched(IsReading(), state == State::kWriting);
    if (std::exchange(watched_, watched) == watched) return;
    loop_->Watch(this, socket_.descriptor(), watched.first, watched.second);
  }

  // False: the socket has no more for now.
  bool ReadSome() {
    const ssize_t got =
        socket_.Receive(loop_->read_buffer(), std::min(missing_, SocketLoop::kReadBytes));
    if (got <= 0) {
      if (got == 0 || (errno != EAGAIN && errno != EINTR)) Close();
      return false;
    }
    active_ = SystemClock().Now();
    if (state_ != State::kSkipping) in_.append(loop_->read_buffer(), got);
    missing_ -= static_cast<std::size_t>(got);
    if (missing_ == 0 && state_ == State::kLength) BeginMessage();
    if (missing_ > 0) return true;
    if (state_ == State::kSkipping) Send({.frame = ErrorFrame(refusal_)});
    if (state_ == State::kMessage) {
      may_wait_for_end_ = HasBareResponse(in_);
      Answer([message = std::exchange(in_, {})] { return ParseMessage(message); });
    }
    return false;
  }

  void BeginMessage() {
    missing_ = Decoder(in_).Ordered<std::uint32_t>();
    in_.clear();
    const std::size_t limit = port_.host->limits().max_body_bytes;
    if (missing_ > kMaxPlausibleFrameBytes) return Close();
    if (missing_ > limit) {
      refusal_ = InvalidArgument("the message has {} bytes; the limit is {}", missing_, limit);
      return Enter(State::kSkipping);
    }
    if (!port_.host->TakeBodyBytes(missing_)) {
      refusal_ = ResourceExhausted("overload");  // the word with which Riak asks for a retry
      return Enter(State::kSkipping);
    }
    leased_bytes_ = missing_;
    in_.reserve(missing_);
    Enter(State::kMessage);
  }

  void Answer(std::function<StatusOr<Request>()> request) {
    Enter(State::kAnswering);
    port_.host->under_way().fetch_add(1);
    port_.run([self = shared_from_this(), poster = loop_->poster(),
               request = std::move(request)]() mutable {
      FrameReply reply = AnswerWithFrame(self->port_.gateway, request());
      poster->Post([self = std::move(self), reply = std::move(reply)]() mutable {
        self->port_.host->GiveBodyBytes(std::exchange(self->leased_bytes_, 0));
        self->port_.host->under_way().fetch_sub(1);
        if (self->state_ != State::kClosed) self->Send(std::move(reply));
      });
    });
  }

  void Send(FrameReply reply) {
    if (!reply.is_error) may_wait_for_end_ = false;
    reply_ = std::move(reply);
    written_ = 0;
    Write();
  }

  void Write() {
    while (written_ < reply_.frame.size()) {
      const ssize_t sent = socket_.Send({reply_.frame, {}, {}}, written_);
      if (sent < 0 && errno != EAGAIN && errno != EINTR) return Close();
      if (sent < 0) return Enter(State::kWriting);
      written_ += static_cast<std::size_t>(sent);
    }
    const std::optional<Request> next = std::exchange(reply_, {}).next;
    if (port_.host->draining()) return Close();
    if (!next) return Enter(State::kLength);
    Answer([request = *next] { return request; });
  }

  const Port port_;
  SocketLoop* const loop_;
  PeerSocket socket_;
  State state_ = State::kLength;
  std::pair<bool, bool> watched_ = {false, false};  // for reading, for writing
  Instant active_;                                  // when the last bytes moved
  Bytes in_;                                        // of the length, or of the message
  std::size_t missing_ = 0;                         // bytes of that
  std::size_t leased_bytes_ = 0;                    // of ServerLimits::max_bodies_bytes
  Status refusal_;                                  // of the message that is skipped
  FrameReply reply_;
  std::size_t written_ = 0;
  bool may_wait_for_end_ = false;  // see kSilenceAfterError
};

class ProtobufService final : public LoopService {
 public:
  ProtobufService(Port port, SocketLoop* loop) : port_(std::move(port)), loop_(loop) {}

  std::shared_ptr<Connection> NewConnection(int descriptor) override {
    return std::make_shared<ProtobufConnection>(descriptor, port_, loop_);
  }

 private:
  const Port port_;
  SocketLoop* const loop_;
};

}  // namespace

std::unique_ptr<LoopService> NewProtobufService(const Port& port, SocketLoop* loop) {
  return std::make_unique<ProtobufService>(port, loop);
}

}  // namespace carillon::riak
