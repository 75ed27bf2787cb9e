#include "client/transport/retrying_stream.h"

#include <utility>

namespace carillon {

RetryingStream::RetryingStream(RingView* view, const ClientOptions& options, const char* method,
                               std::function<Rope()> request)
    : view_(view),
      patience_(options.timeout),
      method_(method),
      request_(std::move(request)),
      retry_(options) {}

StatusOr<std::optional<Rope>> RetryingStream::Next() {
  while (failure_.ok()) {
    if (!stream_) {
      endpoint_ = view_->Pick({}).endpoint;
      stream_ = std::make_unique<ByteStream>(view_->ChannelTo(endpoint_), method_, request_());
      answered_ = false;
    }
    auto next = Await();
    partial_ = partial_ || stream_->partial();
    if (next.ok()) {
      retry_.NoteProgress();
      if (!std::exchange(answered_, true)) view_->HandleEnd(endpoint_, OkStatus(), std::nullopt);
      if (*next) view_->CountReceived((*next)->size());
      return next;
    }
    failure_ = HandleBreak(next.status());
  }
  return failure_;
}

StatusOr<std::optional<Rope>> RetryingStream::Await() {
  const Instant deadline = SystemClock().Now() + patience_;
  while (SystemClock().Now() + RingView::kProbeAfter < deadline) {
    if (stream_->WaitFor(RingView::kProbeAfter)) break;
    if (view_->IsFrozen(endpoint_)) return DeadlineExceeded("the node does not answer");
  }
  if (stream_->WaitFor(deadline - SystemClock().Now())) return stream_->Next(patience_);
  return DeadlineExceeded("timed out waiting for the node: nothing came for {} s",
                          std::chrono::duration_cast<std::chrono::seconds>(patience_).count());
}

Status RetryingStream::HandleBreak(const Status& status) {
  stream_.reset();
  if (answered_) last_break_ = status;
  view_->HandleEnd(endpoint_, status, std::nullopt);
  const Target next = view_->Find({});
  const bool elsewhere = !next.is_last_resort && next.endpoint != endpoint_;
  failures_.Note(status, endpoint_);
  RETURN_IF_ERROR(failures_.Or(retry_.HandleBreak(status, endpoint_, elsewhere), endpoint_));
  view_->CountRetry(elsewhere);
  return OkStatus();
}

}  // namespace carillon
