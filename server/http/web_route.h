#pragma once

#include <string_view>
#include <vector>

#include "server/http/router.h"
#include "server/http/web_files.h"

// The dashboard: the files of server/web/, which need nothing but this node.
namespace carillon {

// Whether the header Accept-Encoding allows gzip.
bool TakesGzip(std::string_view accept_encoding);

// The file, or 304 when the client has it already.
HttpResponse WebFileResponse(const WebFile& file, const HttpRequest& request);

// "/": the dashboard for browsers; for others, such as curl, a list of what there is to ask.
void HandleIndex(const RouteContext& context, HttpRequest request, Reply reply);
// Whatever else is in server/web/, by its path.
void HandleWebFile(const RouteContext& context, HttpRequest request, Reply reply);

// A route for each file.
std::vector<HttpRoute> WebRoutes();

}  // namespace carillon
