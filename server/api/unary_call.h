#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>

#include "base/model/error_reason.h"
#include "base/time/clock.h"
#include "server/api/grpc_caller.h"
#include "server/api/status_codec.h"
#include "server/shell/metrics.h"
#include "server/shell/node_loop.h"

namespace carillon {

// One unary call from its arrival to its answer: lets its caller in, finishes its reactor, counts
// it, and has the audit log say what it changed, once.
class UnaryCall {
 public:
  // `method`: a literal. `object`: the bucket or user that the request names (access_table.h).
  // A caller who may not do this is told so at once: return reactor() when is_refused().
  UnaryCall(std::string_view method, grpc::CallbackServerContext* context, Metrics* metrics,
            AccessGate* gate, std::string object = {})
      : method_(method),
        context_(context),
        reactor_(context->DefaultReactor()),
        metrics_(metrics),
        gate_(gate),
        began_(SystemClock().Now()),
        answer_by_(AnswerBy(*context, began_)) {
    auto visit = EnterByGrpc(gate, *context, method, std::move(object));
    if (!visit.ok()) {
      Finish(visit.status());
    } else {
      visit_ = *std::move(visit);
    }
  }

  bool is_refused() const { return visit_.caller == nullptr; }
  const Visit& visit() const { return visit_; }            // unless it is refused
  const Caller& caller() const { return *visit_.caller; }  // likewise
  const NodeLoop::TraceRef& trace() const { return visit_.trace; }
  // As AccessGate::CheckCommit.
  Status Check(const Commit& commit) { return gate_->CheckCommit(&visit_, commit); }

  grpc::ServerUnaryReactor* reactor() const { return reactor_; }

  // When the caller must have its answer, so that it arrives before he gives up; nullopt: never.
  std::optional<Instant> AnswerBy() const { return answer_by_; }

  // Adds a trailer `carillon-warning` for each of the first warnings. Call it once, before Finish.
  // A trailer holds only printable ASCII, and clients fail a call with 8 KiB of trailers.
  void Warn(std::vector<std::string> warnings) const {
    constexpr std::size_t kMaxWarnings = 8;
    constexpr std::size_t kMaxWarningBytes = 500;
    if (warnings.size() > kMaxWarnings) {
      warnings[kMaxWarnings - 1] =
          fmt::format("{} more warnings", warnings.size() - kMaxWarnings + 1);
      warnings.resize(kMaxWarnings);
    }
    const auto is_unprintable = [](char c) { return c < ' ' || c > '~'; };
    for (std::string& warning : warnings) {
      std::ranges::replace_if(warning, is_unprintable, '?');
      context_->AddTrailingMetadata("carillon-warning", warning.substr(0, kMaxWarningBytes));
    }
  }

  // `note`: what the call has changed, for the audit log.
  grpc::ServerUnaryReactor* Finish(const Status& status, const std::string& note = {}) const {
    metrics_->ObserveRequest({"grpc", method_, BucketOf(visit_), SystemClock().Now() - began_},
                             status);
    gate_->Report(visit_, status, note);
    if (const std::string_view reason = ErrorReasonOf(status); !reason.empty()) {
      context_->AddTrailingMetadata(kReasonTrailer, std::string(reason));
    }
    reactor_->Finish(ToGrpc(status));
    return reactor_;
  }

 private:
  static std::optional<Instant> AnswerBy(const grpc::CallbackServerContext& context, Instant now) {
    constexpr auto kForEver = std::chrono::hours(24);
    constexpr Duration kOnTheWay = std::chrono::milliseconds(250);  // for the answer, at most
    const auto left = context.deadline() - std::chrono::system_clock::now();
    if (left > kForEver) return std::nullopt;
    const auto time = std::chrono::duration_cast<Duration>(left);
    return now + time - std::min(time / 10, kOnTheWay);
  }

  std::string_view method_;  // a literal
  grpc::CallbackServerContext* context_;
  grpc::ServerUnaryReactor* reactor_;
  Metrics* metrics_;
  AccessGate* gate_;
  Instant began_;
  std::optional<Instant> answer_by_;
  Visit visit_;
};

}  // namespace carillon
