#include "server/api/chunk_stream.h"

#include <algorithm>

#include "proto/byte_buffer.h"
#include "proto/transport.h"
#include "server/api/status_codec.h"
#include "server/shell/memory_plan.h"

namespace carillon {

ChunkStream::ChunkStream(std::string_view method, Encode encode, NodeLoop* node, Metrics* metrics,
                         ReaderWatch* readers, grpc::CallbackServerContext* context)
    : method_(method),
      encode_(encode),
      node_(node),
      metrics_(metrics),
      context_(context),
      began_(SystemClock().Now()) {
  reader_.emplace(readers, context);
}

grpc::ServerWriteReactor<grpc::ByteBuffer>* ChunkStream::Start(RequestId request, Input input,
                                                               StandingRight right) {
  bucket_ = BucketOf(right.visit());
  if (const Status room = reader_->Hold(kLeastReadBytes); !room.ok()) return Refuse(room);
  self_ = shared_from_this();
  request_ = request;
  is_range_ = std::holds_alternative<ReadRangeInput>(input);
  const NodeLoop::TraceRef trace = right.visit().trace;
  if (trace != nullptr) trace->SetOpenEnded();
  right_.emplace(std::move(right));
  node_->Open(request, std::move(input), self_, trace);
  node_->AddCredit(request, kFirstWindow);
  return this;
}

grpc::ServerWriteReactor<grpc::ByteBuffer>* ChunkStream::Refuse(const Status& status) {
  self_ = shared_from_this();
  OnEnd(status);
  return this;
}

void ChunkStream::OnItem(StreamItem item) {
  constexpr std::size_t kWindowBytes = 4 << 20;
  if (item.kind == StreamItem::Kind::kPartial) {
    const std::lock_guard lock(mutex_);
    if (!finished_) context_->AddTrailingMetadata(kPartialTrailer, "true");
    return;
  }
  const std::size_t size = item.value.size();
  metrics_->CountValueBytesOut(size);
  grpc::ByteBuffer message = ToByteBuffer(encode_(std::move(item)));
  std::unique_lock lock(mutex_);
  if (finished_ || end_) return;
  largest_ = std::max(largest_, size);
  const std::size_t held = waiting_bytes_ + message.Length();
  if (Status room = reader_->Hold(held + ReadAheadBytes(largest_, is_range_)); !room.ok()) {
    end_ = std::move(room);
    if (!writing_) WriteNext();
    lock.unlock();
    return node_->Cancel(request_);
  }
  waiting_bytes_ = held;
  window_ =
      std::clamp(static_cast<std::uint32_t>(kWindowBytes / (size + 1)), kFirstWindow, kWindow);
  waiting_.push_back(std::move(message));
  if (!writing_) WriteNext();
}

// Requires: mutex_ is held, nothing is being written.
void ChunkStream::WriteNext() {
  if (!waiting_.empty()) {
    writing_ = true;
    // More to come: let the transport gather before it writes to the socket.
    grpc::WriteOptions options;
    if (waiting_.size() > 1) options.set_buffer_hint();
    reader_->BeginWrite();
    StartWrite(&waiting_.front(), options);
  } else if (end_) {
    FinishWith(*end_);
  }
}

void ChunkStream::FinishWith(const Status& status) {
  if (std::exchange(finished_, true)) return;
  metrics_->ObserveRequest({"grpc", method_, bucket_, SystemClock().Now() - began_}, status);
  Finish(ToGrpc(status));
}

void ChunkStream::OnEnd(Status status) {
  const std::lock_guard lock(mutex_);
  if (end_) return;
  end_ = std::move(status);
  if (!writing_) WriteNext();
}

void ChunkStream::OnWriteDone(bool ok) {
  std::uint32_t credit = 0;
  Status may;
  {
    const std::lock_guard lock(mutex_);
    writing_ = false;
    reader_->EndWrite();
    waiting_bytes_ -= waiting_.front().Length();
    waiting_.pop_front();
    may = right_->Check(SystemClock().Now());
    // A write may succeed after the call was cancelled; the node sends no end then.
    if (!ok || cancelled_ || !may.ok()) {
      waiting_.clear();
      FinishWith(may.ok() ? Cancelled("the client cancelled the read or disconnected") : may);
    } else {
      WriteNext();
    }
    --granted_;
    const std::uint32_t owed = window_ - std::min(window_, granted_);
    if (owed >= kWindow / 4 || waiting_.empty() || window_ < kWindow) credit = owed;
    granted_ += credit;
  }
  // Outside the lock: the node may run on this thread and hand over the next items.
  if (!ok || !may.ok()) {
    node_->Cancel(request_);
  } else if (credit > 0) {
    node_->AddCredit(request_, credit);
  }
}

void ChunkStream::OnCancel() {
  node_->Cancel(request_);
  const std::lock_guard lock(mutex_);
  cancelled_ = true;
  if (!writing_) FinishWith(Cancelled("the client cancelled the read or disconnected"));
}

void ChunkStream::OnDone() {
  {
    const std::lock_guard lock(mutex_);
    reader_.reset();
  }
  self_.reset();
}

}  // namespace carillon
