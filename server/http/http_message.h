#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"
#include "net/http/body_stream.h"
#include "server/access/caller.h"

// Requests and responses as plain data, so that what a route does needs no socket to be tested.
namespace carillon {

struct HttpRequest {
  std::string path;       // as it came, without the query
  std::string parameter;  // the last segment of the path, decoded, when the route has one
  std::string query;      // as it came, without '?'
  std::string accept;     // the headers; may be empty
  std::string accept_encoding;
  std::string if_none_match;
  std::optional<std::string> crc32c;  // the header X-Carillon-Crc32c
  std::string content_encoding;
  std::string query_id;                        // the header X-Carillon-Query-Id
  std::optional<std::string> idempotency_key;  // the first one
  bool has_more_idempotency_keys = false;
  bool has_content_range = false;
  // Only for RouteKind::kSession: the header Host, and whether the client's own connection has TLS,
  // to this node or to a proxy.
  std::string host;
  bool is_https = false;
  Bytes body;
  Visit visit;  // as the gate has let it in
  // Has `gone` called if the client closes its end before it is answered. To be called only by the
  // handler, before it returns; empty in tests of routes.
  std::function<void(std::function<void()> gone)> when_client_goes;
};

struct HttpResponse {
  int status = 200;
  Status outcome;      // for the metrics and the audit log
  std::string bucket;  // for the metrics; may be empty
  std::string content_type;
  std::vector<std::pair<std::string, std::string>> headers;  // beyond those every response has
  SharedBytes body;
  std::unique_ptr<BodyStream> stream;  // instead of `body`
  // The stream may wait for hours: it ends when the client closes its end, or the server stops.
  bool is_endless = false;
};

// Takes the response of one request: exactly once, from any thread. Does not block.
using Reply = std::function<void(HttpResponse)>;

// 200 with a body.
HttpResponse TextResponse(std::string content_type, Bytes body);
inline constexpr char kJsonType[] = "application/json";
inline constexpr char kNdjsonType[] = "application/x-ndjson";
inline constexpr char kCrcHeader[] = "X-Carillon-Crc32c";
inline constexpr char kIdempotencyHeader[] = "Idempotency-Key";
// The dashboard sends it with each request: the key of its session, or kNoSessionKey.
inline constexpr char kSessionHeader[] = "X-Carillon-Session";
inline constexpr std::string_view kNoSessionKey = "none";

}  // namespace carillon
