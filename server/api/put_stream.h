#pragma once

#include <deque>
#include <memory>
#include <mutex>

#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/server_callback.h>

#include "carillon/v1/events.pb.h"
#include "server/access/access_gate.h"
#include "server/shell/metrics.h"
#include "server/shell/node_loop.h"

namespace carillon {

// PutChunks: batches of small chunks in, an answer a batch out, in whatever order they are stored.
// A few batches are under way at a time; then nothing is read, and gRPC's flow control holds the
// sender back. A stream that breaks leaves its batches to end: what they store stays stored.
//
// Keeps itself alive until gRPC and its batches are done with it.
// Threads: answers from any, gRPC's reactions from gRPC's.
class PutStream final : public grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>,
                        public std::enable_shared_from_this<PutStream> {
 public:
  static constexpr std::size_t kMaxBatches = 8;  // under way, or with an unsent answer

  // `visit`: of whoever has opened the stream. If it is refused, the stream ends with that; else
  // each batch is checked again. All pointers outlive the stream.
  static PutStream* Start(NodeLoop* node, Metrics* metrics, AccessGate* gate,
                          StatusOr<Visit> visit);

  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override;
  void OnDone() override;

 private:
  PutStream(NodeLoop* node, Metrics* metrics, AccessGate* gate, Visit visit)
      : node_(node), metrics_(metrics), gate_(gate), visit_(std::move(visit)) {}
  void Send(const v1::PutChunksResponse& response);
  void GoOn();

  NodeLoop* const node_;
  Metrics* const metrics_;
  AccessGate* const gate_;
  const Visit visit_;
  std::shared_ptr<PutStream> self_;  // until OnDone
  grpc::ByteBuffer incoming_;        // of the read under way

  std::mutex mutex_;
  std::deque<grpc::ByteBuffer> waiting_;  // the first is being written, if writing_
  std::size_t batches_ = 0;
  bool reading_ = true;
  bool read_all_ = false;
  bool writing_ = false;
  bool broken_ = false;
  bool finished_ = false;
  Status end_;  // as which it finishes
};

}  // namespace carillon
