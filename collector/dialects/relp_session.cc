#include "collector/dialects/relp_session.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace carillon {

struct RelpSession::Frame {
  std::string_view number;
  std::string_view command;
  std::string_view data;
};

// What is to be kept next, and what is said when it is.
class RelpSession::Batch {
 public:
  explicit Batch(std::vector<StreamEffect>* effects) : effects_(effects) {}

  void Answer(std::string_view number, std::string_view data) {
    fmt::format_to(std::back_inserter(answers_), "{} rsp {}{}{}\n", number, data.size(),
                   data.empty() ? "" : " ", data);
  }
  void Say(std::string_view bytes) { answers_.append(bytes); }
  Status Add(std::string_view message) {
    EventWriter writer("frames", &events_);
    return AddSyslogMessage(message, &writer);
  }
  bool full() const { return events_.size() == kMaxEventsInRequest; }
  void Flush() {
    if (events_.empty() && answers_.empty()) return;
    effects_->push_back(StoreEvents{.events = std::exchange(events_, SentEvents()),
                                    .acknowledgement = std::exchange(answers_, std::string()),
                                    .refusal = {}});
  }

 private:
  std::vector<StreamEffect>* effects_;
  SentEvents events_;
  std::string answers_;
};

namespace {

// 9 digits of a number, 32 letters, 9 digits of a length, three spaces.
constexpr std::size_t kMaxHeadBytes = 53;
constexpr std::string_view kSyslog = "syslog";
constexpr std::string_view kOffer =
    "200 OK\nrelp_version=0\nrelp_software=carillon\ncommands=syslog";

bool IsNumber(std::string_view text) {
  return !text.empty() && text.size() <= 9 &&
         text.find_first_not_of("0123456789") == std::string_view::npos;
}

Status Malformed(std::string_view what) {
  return InvalidArgument("relp: {}", what);
}

// Takes a word and the space behind it; nullopt: it is not all there.
std::optional<std::string_view> TakeWord(std::string_view* rest) {
  const std::size_t end = rest->find_first_of(" \n");
  if (end == std::string_view::npos) return std::nullopt;
  const std::string_view word = rest->substr(0, end);
  rest->remove_prefix(end + ((*rest)[end] == ' ' ? 1 : 0));
  return word;
}

// What stands before the data of a frame.
struct Head {
  std::string_view number;
  std::string_view command;
  std::size_t length = 0;  // of the data
  std::size_t size = 0;    // of the head
};

// Of the frame that `bytes` begin with; nullopt: it is not all there.
StatusOr<std::optional<Head>> ReadHead(std::string_view bytes) {
  std::string_view rest = bytes;
  const auto number = TakeWord(&rest);
  const auto command = number ? TakeWord(&rest) : number;
  const auto length = command ? TakeWord(&rest) : command;
  if (!length) {
    if (bytes.size() > kMaxHeadBytes)
      return Malformed("want TXNR COMMAND LENGTH as the header of a frame");
    return std::nullopt;
  }
  if (!IsNumber(*number) || command->empty() || command->size() > 32 || !IsNumber(*length)) {
    return Malformed("want TXNR COMMAND LENGTH as the header of a frame");
  }
  return Head{.number = *number,
              .command = *command,
              .length = std::stoul(std::string(*length)),
              .size = bytes.size() - rest.size()};
}

}  // namespace

Status RelpSession::Feed(std::string_view bytes, std::vector<StreamEffect>* effects) {
  Batch batch(effects);
  Status status = TakeLong(&bytes, &batch);
  buffer_.append(bytes);
  std::string_view rest = buffer_;
  while (status.ok() && !rest.empty()) {
    const auto head = ReadHead(rest);
    status = head.status();
    if (!head.ok() || !head->has_value()) break;
    const std::size_t length = (*head)->length;
    if (length > kMaxSyslogBytes) {
      status = BeginLong((*head)->number, (*head)->command, length);
      rest.remove_prefix((*head)->size);
      if (status.ok()) status = TakeLong(&rest, &batch);
      continue;
    }
    const std::string_view body = rest.substr((*head)->size);
    if (body.size() < length + 1) break;
    status = body[length] != '\n'
                 ? Malformed("want a newline at the end of a frame")
                 : TakeFrame({(*head)->number, (*head)->command, body.substr(0, length)}, &batch);
    rest.remove_prefix((*head)->size + length + 1);
  }
  batch.Flush();
  buffer_.erase(0, buffer_.size() - rest.size());
  return status;
}

Status RelpSession::BeginLong(std::string_view number, std::string_view command,
                              std::size_t length) {
  if (command != kSyslog) {
    return OutOfRange("relp: command {} of {} bytes, at most {} are allowed", command, length,
                      kMaxSyslogBytes);
  }
  long_ = LongFrame{.number = std::string(number), .data = {}, .left = length};
  return OkStatus();
}

// What `bytes` have of a frame that is too long: its front is kept, the rest is passed over. It is
// answered when it is whole, as its client expects.
Status RelpSession::TakeLong(std::string_view* bytes, Batch* batch) {
  if (!long_) return OkStatus();
  const std::size_t here = std::min(long_->left, bytes->size());
  // One byte more than is taken shows whether a character is cut in two.
  const std::size_t kept = std::min(here, kMaxSyslogBytes + 1 - long_->data.size());
  long_->data.append(bytes->substr(0, kept));
  long_->left -= here;
  bytes->remove_prefix(here);
  if (bytes->empty()) return OkStatus();
  if (bytes->front() != '\n') return Malformed("want a newline at the end of a frame");
  bytes->remove_prefix(1);
  const LongFrame whole = *std::exchange(long_, std::nullopt);
  return TakeFrame({whole.number, kSyslog, CutSyslogMessage(whole.data)}, batch);
}

Status RelpSession::TakeFrame(const Frame& frame, Batch* batch) {
  if (state_ == State::kClosed)
    return Malformed("the client sent a frame after the `close` command");
  if (frame.command == "open") {
    if (state_ == State::kOpen) return Malformed("the client sent the `open` command twice");
    state_ = State::kOpen;
    batch->Answer(frame.number, kOffer);
    return OkStatus();
  }
  if (state_ == State::kNew) return Malformed("the client's first command must be `open`");
  if (frame.command == kSyslog) {
    RETURN_IF_ERROR(batch->Add(frame.data));
    batch->Answer(frame.number, "200 OK");
    if (batch->full()) batch->Flush();
    return OkStatus();
  }
  if (frame.command == "close") {
    state_ = State::kClosed;
    batch->Answer(frame.number, "");
    batch->Say("0 serverclose 0\n");
    return OkStatus();
  }
  batch->Answer(frame.number, "500 unknown command");
  return OkStatus();
}

}  // namespace carillon
