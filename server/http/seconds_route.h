#pragma once

#include <string>
#include <string_view>

#include "base/model/manifest_text.h"
#include "server/http/router.h"

// GET /v1/seconds?bucket&from&to&dc&cell&type&subtype&chunks: what was committed, a page of it.
// POST /v1/seconds/EPOCH-DC?bucket: commits chunks to a second. GET returns its manifest.
namespace carillon {

inline constexpr std::size_t kMaxCommitBodyBytes = std::size_t{4} << 20;

struct ListSecondsRequest {
  ListSecondsInput input;  // without its id
  bool with_keys = false;
};
// INVALID_ARGUMENT names the parameter.
StatusOr<ListSecondsRequest> ParseListSeconds(std::string_view query, std::uint64_t now_seconds);

// With `primary_of`, each second has the keys of its chunks.
std::string SecondsJson(const SecondsAnswer& answer, const PrimaryOf& primary_of);

// A commit out of the path's "EPOCH-DC", the query, and the body.
// INVALID_ARGUMENT names what is wrong.
StatusOr<Commit> ParseCommit(std::string_view second, std::string_view query, ByteSpan body);

void HandleListSeconds(const RouteContext& context, HttpRequest request, Reply reply);
void HandleGetManifest(const RouteContext& context, HttpRequest request, Reply reply);
void HandleCommit(const RouteContext& context, HttpRequest request, Reply reply);

}  // namespace carillon
