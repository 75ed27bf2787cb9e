#pragma once

#include <deque>
#include <memory>
#include <mutex>
#include <string_view>

#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/server_callback.h>

#include "base/time/clock.h"
#include "server/access/standing_right.h"
#include "server/api/reader_watch.h"
#include "server/shell/metrics.h"
#include "server/shell/node_loop.h"

namespace carillon {

// A streaming answer: items from the node go out as messages, in order; the node gets credit for as
// many as have been written, so that a slow reader holds back the node and not memory: of small
// messages kWindow are under way, of large ones two. These and what the node reads ahead are
// charged to the budget for responses; a stream that does not fit ends with that budget's refusal.
//
// Keeps itself alive from Start until gRPC is done with it.
// Threads: items from any, gRPC's reactions from gRPC's.
class ChunkStream final : public grpc::ServerWriteReactor<grpc::ByteBuffer>,
                          public StreamReceiver,
                          public std::enable_shared_from_this<ChunkStream> {
 public:
  static constexpr std::uint32_t kWindow = 16;  // messages under way, at most

  using Encode = Rope (*)(StreamItem item);

  // `method` is a literal; node, metrics, and `readers` outlive the stream.
  ChunkStream(std::string_view method, Encode encode, NodeLoop* node, Metrics* metrics,
              ReaderWatch* readers, grpc::CallbackServerContext* context);

  // Opens the request at the node. Returns this, for gRPC. The stream ends when its reader loses
  // `right`.
  grpc::ServerWriteReactor<grpc::ByteBuffer>* Start(RequestId request, Input input,
                                                    StandingRight right);
  // Ends a call that never came to the node.
  grpc::ServerWriteReactor<grpc::ByteBuffer>* Refuse(const Status& status);

  void OnItem(StreamItem item) override;
  void OnEnd(Status status) override;

  void OnWriteDone(bool ok) override;
  void OnCancel() override;
  void OnDone() override;

 private:
  static constexpr std::uint32_t kFirstWindow = 2;

  void WriteNext();
  void FinishWith(const Status& status);

  const std::string_view method_;
  const Encode encode_;
  NodeLoop* node_;
  Metrics* metrics_;
  grpc::CallbackServerContext* const context_;
  const Instant began_;
  RequestId request_;
  std::string bucket_;
  std::shared_ptr<ChunkStream> self_;  // until OnDone

  std::mutex mutex_;
  std::optional<ReaderWatch::Reader> reader_;  // until OnDone
  bool is_range_ = false;
  std::size_t largest_ = 0;  // of the values so far
  std::size_t waiting_bytes_ = 0;
  std::optional<StandingRight> right_;    // once it has started
  std::deque<grpc::ByteBuffer> waiting_;  // the first is being written, if writing_
  bool writing_ = false;
  bool cancelled_ = false;  // by the caller
  bool finished_ = false;
  std::optional<Status> end_;
  std::uint32_t window_ = kFirstWindow;   // by the size of the last message
  std::uint32_t granted_ = kFirstWindow;  // credit for messages that are not written yet
};

}  // namespace carillon
