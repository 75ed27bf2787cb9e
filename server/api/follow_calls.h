#pragma once

#include <cstddef>
#include <memory>

#include <grpcpp/support/server_callback.h>

#include "carillon/v1/feed.pb.h"
#include "server/local/follow_service.h"
#include "server/shell/server_core.h"

namespace carillon {

// Serves the calls of FeedService.Follow. Each is a TailDriver whose entries and marks go out as
// messages, one at a time, so that a slow client holds back only its own call.
//
// Threads: any, at once. The calls run on two threads of its own.
class FollowCalls {
 public:
  // `core` outlives it.
  FollowCalls(ServerCore* core, const FollowCallOptions& options);
  ~FollowCalls();  // Requires: gRPC is done with all calls.
  FollowCalls(const FollowCalls&) = delete;
  FollowCalls& operator=(const FollowCalls&) = delete;

  grpc::ServerWriteReactor<v1::FollowResponse>* Begin(grpc::CallbackServerContext* context,
                                                      const v1::FollowRequest& request);
  // Soon ends all calls, also later ones, with UNAVAILABLE. They have no end that a stop could
  // wait for.
  void EndAll();

 private:
  struct Shared;
  class Call;
  const std::shared_ptr<Shared> shared_;
};

}  // namespace carillon
