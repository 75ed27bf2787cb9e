#include "server/http/batches_route.h"

#include <utility>

#include <google/protobuf/util/json_util.h>

#include "server/catalog/take_batches.h"
#include "server/http/message_json.h"
#include "server/http/problem_json.h"

namespace carillon {
namespace {

StatusOr<v1::TakeBatchesRequest> ParseTake(const HttpRequest& http) {
  RETURN_IF_ERROR(CheckName("name", http.parameter));
  v1::TakeBatchesRequest request;
  if (!http.body.empty()) {
    const auto parsed = google::protobuf::util::JsonStringToMessage(http.body, &request);
    if (!parsed.ok()) return InvalidArgument("invalid body: {}", std::string(parsed.message()));
  }
  if (!request.group().empty() && request.group() != http.parameter) {
    return InvalidArgument("the body names '{}', but the path '{}'", request.group(),
                           http.parameter);
  }
  request.set_group(http.parameter);
  return request;
}

}  // namespace

void HandleTakeBatches(const RouteContext& context, HttpRequest request, Reply reply) {
  if (context.catalog == nullptr) return reply(Problem(Unimplemented("this node has no catalog")));
  StatusOr<v1::TakeBatchesRequest> take = ParseTake(request);
  if (!take.ok()) return reply(Problem(take.status()));
  TakeBatchesAs(context.core->gate(), request.visit, context.catalog->take_batches(),
                *std::move(take),
                [reply = std::move(reply)](const StatusOr<v1::TakeBatchesResponse>& response) {
                  if (!response.ok()) return reply(Problem(response.status()));
                  reply(TextResponse(kJsonType, MessageJson(*response) + "\n"));
                });
}

}  // namespace carillon
