#pragma once

#include <string_view>
#include <vector>

#include "server/http/router.h"
#include "server/http/web_files.h"

// Serves the dashboard: the files of server/web/, which load nothing from other hosts.
namespace carillon {

// Whether the header Accept-Encoding allows gzip.
bool TakesGzip(std::string_view accept_encoding);

// The file, or 304 when the client has it already.
HttpResponse WebFileResponse(const WebFile& file, const HttpRequest& request);

// Returns the path of the dashboard's page if a browser asks for "/", and otherwise `target`. The
// page needs no login, unlike HandleIndex. `accept` is the header.
std::string_view TargetOfBrowser(std::string_view target, std::string_view accept);

// "/" for clients other than browsers, such as curl: the node's name, and a list of the routes.
void HandleIndex(const RouteContext& context, HttpRequest request, Reply reply);
// Serves any other file of server/web/ by its path.
void HandleWebFile(const RouteContext& context, HttpRequest request, Reply reply);

// A route for each file.
std::vector<HttpRoute> WebRoutes();

}  // namespace carillon
