#pragma once

#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/status.h"
#include "net/http/incoming_request.h"
#include "tools/riak/request.h"

// Riak's HTTP API, with its old paths (/riak/B/K) and its new ones (/buckets/B/keys/K, also below
// /types/default). Unknown parameters are ignored. Pure; threads: any.
namespace carillon::riak {

// Parses a request of Riak's HTTP API. PERMISSION_DENIED: its Origin or Host header suggests that a
// web page sent it. NOT_FOUND: there is no such route. UNIMPLEMENTED: the gateway lacks the feature
// or the Riak bucket. INVALID_ARGUMENT: a malformed key (see RequestAt), or malformed bucket
// properties.
StatusOr<Request> ParseHttpRequest(const IncomingRequest& http);

struct HttpReply {
  int status = 200;
  std::vector<std::pair<std::string, std::string>> headers = {};
  Bytes body = {};
};
// Builds the HTTP reply for `response`. Requires: the request is not for a list of keys, which
// KeyListBody streams.
HttpReply ReplyTo(const Request& request, Response response);
HttpReply ErrorReply(const Status& status);

// The body of a list of keys, page by page. One caller at a time.
class KeyListBody {
 public:
  // Returns the next part of the HTTP body, with the keys of `page`, which is the gateway's
  // response to `request`. With `keys=stream`, each part is complete JSON. Otherwise the parts form
  // one JSON object, which the part for the last page closes.
  std::string Next(const Request& request, const Response& page);

 private:
  bool has_begun_ = false;
  bool has_keys_ = false;
};

}  // namespace carillon::riak
