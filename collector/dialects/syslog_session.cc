#include "collector/dialects/syslog_session.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace carillon {
namespace {

constexpr std::size_t kMaxCountDigits = 10;
constexpr std::string_view kLineEnds("\n\0", 2);

struct Frame {
  std::string_view message;
  std::size_t size = 0;  // with what is around the message, as far as it is there
  std::size_t left = 0;  // of a counted message that is too long: what is still to come
  bool ends = true;      // false: a line whose end has not come
};

StatusOr<std::optional<Frame>> CountedFrame(std::string_view bytes) {
  std::size_t count = 0;
  std::size_t digits = 0;
  while (digits < bytes.size() && digits < kMaxCountDigits && bytes[digits] >= '0' &&
         bytes[digits] <= '9') {
    count = count * 10 + static_cast<std::size_t>(bytes[digits++] - '0');
  }
  if (digits == bytes.size()) return std::nullopt;
  if (bytes[digits] != ' ')
    return InvalidArgument("syslog: want a space after the message length (octet counting)");
  const std::string_view rest = bytes.substr(digits + 1);
  // One byte more than is taken shows whether a character is cut in two.
  if (rest.size() < std::min(count, kMaxSyslogBytes + 1)) return std::nullopt;
  const std::size_t here = std::min(count, rest.size());
  return Frame{.message = CutSyslogMessage(rest.substr(0, here)),
               .size = digits + 1 + here,
               .left = count - here};
}

std::optional<Frame> LineFrame(std::string_view bytes, std::size_t searched) {
  const std::size_t end = bytes.find_first_of(kLineEnds, searched);
  if (end != std::string_view::npos) {
    return Frame{.message = CutSyslogMessage(bytes.substr(0, end)), .size = end + 1};
  }
  if (bytes.size() <= kMaxSyslogBytes) return std::nullopt;
  return Frame{.message = CutSyslogMessage(bytes), .size = bytes.size(), .ends = false};
}

// The first message of `bytes`; nullopt: not all there.
StatusOr<std::optional<Frame>> NextFrame(std::string_view bytes, std::size_t searched) {
  if (bytes.empty()) return std::nullopt;
  if (bytes[0] >= '0' && bytes[0] <= '9') return CountedFrame(bytes);
  return LineFrame(bytes, searched);
}

void Flush(SentEvents* batch, std::vector<StreamEffect>* effects) {
  if (batch->empty()) return;
  effects->push_back(StoreEvents{
      .events = std::exchange(*batch, SentEvents()), .acknowledgement = {}, .refusal = {}});
}

}  // namespace

// The rest of a message that was cut off.
std::string_view SyslogSession::PassOver(std::string_view bytes) {
  if (in_cut_line_) {
    const std::size_t end = bytes.find_first_of(kLineEnds);
    if (end == std::string_view::npos) return {};
    in_cut_line_ = false;
    return bytes.substr(end + 1);
  }
  const std::size_t passed = std::min(left_, bytes.size());
  left_ -= passed;
  return bytes.substr(passed);
}

Status SyslogSession::Feed(std::string_view bytes, std::vector<StreamEffect>* effects) {
  bytes = PassOver(bytes);
  buffer_.append(bytes);
  std::string_view rest = buffer_;
  SentEvents batch;
  EventWriter writer("messages", &batch);
  Status status;
  while (status.ok()) {
    const auto frame = NextFrame(rest, searched_);
    status = frame.status();
    if (!frame.ok() || !frame->has_value()) break;
    const std::string_view message = (*frame)->message;
    rest.remove_prefix((*frame)->size);
    left_ = (*frame)->left;
    in_cut_line_ = !(*frame)->ends;
    searched_ = 0;
    if (message.find_first_not_of(" \r") == std::string_view::npos) continue;
    status = AddSyslogMessage(message, &writer);
    if (batch.size() == kMaxEventsInRequest) Flush(&batch, effects);
  }
  Flush(&batch, effects);
  searched_ = rest.size();
  buffer_.erase(0, buffer_.size() - rest.size());
  return status;
}

void SyslogSession::End(std::vector<StreamEffect>* effects) {
  const bool counted = !buffer_.empty() && buffer_[0] >= '0' && buffer_[0] <= '9';
  if (!counted && !buffer_.empty()) (void)Feed("\n", effects);  // within the limits: was before
}

}  // namespace carillon
