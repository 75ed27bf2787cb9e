#include "server/http/http_caller.h"

#include <utility>

#include "ring/state/cluster_state.h"
#include "server/access/standing_right.h"
#include "server/http/problem_json.h"
#include "server/http/query_string.h"

namespace carillon {
namespace {

class AuthorizedStream final : public BodyStream {
 public:
  AuthorizedStream(std::unique_ptr<BodyStream> stream, StandingRight right)
      : stream_(std::move(stream)), right_(std::move(right)) {}

  Piece Next(std::function<void()> wake) override {
    Status may = right_.Check(SystemClock().Now());
    if (!may.ok()) return {.kind = Piece::Kind::kFailed, .status = std::move(may)};
    return stream_->Next(std::move(wake));
  }

 private:
  const std::unique_ptr<BodyStream> stream_;
  StandingRight right_;
};

}  // namespace

std::string ObjectOf(const RouteMatch& match) {
  const auto bucket = [&] { return FirstValueOf(match.query, "bucket").value_or(kDefaultBucket); };
  switch (match.route->about) {
    case RouteObject::kBucketOfQuery:
      return bucket();
    case RouteObject::kBucketOfPath:
      return match.parameter;
    case RouteObject::kChunkOfPath:
      return ObjectOf(bucket(), match.parameter);
  }
  return "";
}

StatusOr<Visit> EnterByHttp(AccessGate* gate, const RouteMatch& match,
                            const RequestSource& source) {
  return gate->Enter({.authorization = source.authorization,
                      .certificate = source.certificate,
                      .address = source.address,
                      .session_key = source.session_key,
                      .cookies = source.cookies},
                     match.route->name, ObjectOf(match));
}

Reply Watched(const AccessGate* gate, Visit visit, Reply reply) {
  return [gate, visit = std::move(visit), reply = std::move(reply)](HttpResponse response) {
    gate->Report(visit, response.outcome);
    response.bucket = BucketOf(visit);
    if (response.stream) {
      if (visit.trace != nullptr) visit.trace->SetOpenEnded();
      response.stream = std::make_unique<AuthorizedStream>(std::move(response.stream),
                                                           StandingRight(gate, visit));
    }
    reply(std::move(response));
  };
}

}  // namespace carillon
