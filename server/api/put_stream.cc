#include "server/api/put_stream.h"

#include <utility>

#include "proto/byte_buffer.h"
#include "server/api/put_batch.h"
#include "server/api/request_access.h"
#include "server/api/request_parser.h"
#include "server/api/status_codec.h"

namespace carillon {

PutStream* PutStream::Start(NodeLoop* node, Metrics* metrics, AccessGate* gate,
                            StatusOr<Visit> visit) {
  const Status may = visit.status();
  if (may.ok()) visit->trace.reset();  // each batch is a request of its own
  const auto stream = std::shared_ptr<PutStream>(
      new PutStream(node, metrics, gate, may.ok() ? *std::move(visit) : Visit()));
  stream->self_ = stream;
  if (may.ok()) {
    stream->StartRead(&stream->incoming_);
  } else {
    metrics->ObserveRequest({.api = "grpc", .method = "PutChunks"}, may);
    stream->Finish(ToGrpc(may));
  }
  return stream.get();
}

void PutStream::OnReadDone(bool ok) {
  v1::PutChunksRequest request;
  const Visit visit = ok ? gate_->EnterAgain(visit_) : Visit();
  Status may = ok ? ParseRequest(incoming_, &request) : OkStatus();
  incoming_.Clear();
  if (ok && may.ok()) may = CheckBatch(*gate_, visit, request);
  ok = ok && may.ok();
  {
    const std::lock_guard lock(mutex_);
    end_ = std::move(may);
    reading_ = false;
    read_all_ = !ok;
    if (ok) ++batches_;
    GoOn();
  }
  if (!ok) return;
  PutBatch(
      node_, metrics_, "grpc", std::move(request), visit.trace,
      [self = shared_from_this()](const v1::PutChunksResponse& response) { self->Send(response); });
}

void PutStream::Send(const v1::PutChunksResponse& response) {
  const grpc::ByteBuffer bytes = ToByteBuffer(Rope(response.SerializeAsString()));
  const std::lock_guard lock(mutex_);
  --batches_;
  if (!broken_) waiting_.push_back(bytes);
  GoOn();
}

void PutStream::OnWriteDone(bool ok) {
  const std::lock_guard lock(mutex_);
  writing_ = false;
  waiting_.pop_front();
  if (!ok) {
    broken_ = true;
    waiting_.clear();
  }
  GoOn();
}

// Begins whatever can be begun. Requires: mutex_ is held.
void PutStream::GoOn() {
  if (!reading_ && !read_all_ && batches_ + waiting_.size() < kMaxBatches) {
    reading_ = true;
    StartRead(&incoming_);
  }
  if (!writing_ && !waiting_.empty()) {
    writing_ = true;
    StartWrite(&waiting_.front());
  }
  if (read_all_ && batches_ == 0 && !writing_ && !std::exchange(finished_, true)) {
    Finish(ToGrpc(end_));
  }
}

void PutStream::OnDone() {
  self_.reset();
}

}  // namespace carillon
