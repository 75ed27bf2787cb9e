#include "server/http/web_route.h"

#include <algorithm>

#include "server/http/accept_header.h"
#include "server/http/problem_json.h"

namespace carillon {
namespace {

constexpr char kIndexPath[] = "/index.html";
// Pages load and ask nothing but this node, and texts of events never become markup.
std::string PolicyOf(const WebFile& file) {
  return fmt::format(
      "default-src 'none'; script-src {}; style-src {}; img-src 'self'; font-src 'self'; "
      "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
      "require-trusted-types-for 'script'",
      file.scripts, file.styles);
}

const WebFile* FindWebFile(std::string_view path) {
  const auto files = WebFiles();
  const auto found = std::find_if(files.begin(), files.end(),
                                  [path](const WebFile& file) { return file.path == path; });
  return found == files.end() ? nullptr : &*found;
}

std::string IndexText(std::string_view name, const Uuid& cluster) {
  return fmt::format(R"({}, a node of the Carillon cluster {}

/                  the dashboard, in a browser
/v1/events         events of the last five minutes; POST stores events
/v1/seconds        the seconds that were committed in them
/v1/buckets        buckets and their properties
/v1/cluster        members, partitions, and what moves
/metrics           for Prometheus
/livez, /readyz    for load balancers
)",
                     name, cluster);
}

}  // namespace

bool TakesGzip(std::string_view accept_encoding) {
  return AcceptWeight(accept_encoding, "gzip").value_or(0) > 0;
}

HttpResponse WebFileResponse(const WebFile& file, const HttpRequest& request) {
  HttpResponse response;
  response.content_type = file.content_type;
  response.headers = {{"Cache-Control", "no-cache"},
                      {"Content-Security-Policy", PolicyOf(file)},
                      {"ETag", "W/" + std::string(file.tag)},
                      {"Referrer-Policy", "no-referrer"},
                      {"Vary", "Accept, Accept-Encoding"}};
  if (request.if_none_match == "*" || request.if_none_match.contains(file.tag)) {
    response.status = 304;
    return response;
  }
  const bool packed = TakesGzip(request.accept_encoding);
  if (packed) response.headers.emplace_back("Content-Encoding", "gzip");
  response.body = SharedBytes(Bytes(packed ? file.gzip : file.bytes));
  return response;
}

std::string_view TargetOfBrowser(std::string_view target, std::string_view accept) {
  const bool is_root = target == "/" || target.starts_with("/?");
  return is_root && PrefersType(accept, "text/html", "text/plain") ? kIndexPath : target;
}

void HandleIndex(const RouteContext& context, HttpRequest /*request*/, Reply reply) {
  const SharedState state = context.core->node()->state();
  const Member* self = state->FindMember(context.core->self());
  HttpResponse response =
      TextResponse("text/plain; charset=utf-8",
                   IndexText(self == nullptr ? "a node" : self->name, state->cluster));
  response.headers.emplace_back("Vary", "Accept");
  reply(std::move(response));
}

void HandleWebFile(const RouteContext& /*context*/, HttpRequest request, Reply reply) {
  const WebFile* file = FindWebFile(request.path);
  if (file == nullptr) return reply(Problem(NotFound("nothing at '{}'", request.path)));
  reply(WebFileResponse(*file, request));
}

std::vector<HttpRoute> WebRoutes() {
  std::vector<HttpRoute> routes;
  for (const WebFile& file : WebFiles()) {
    routes.push_back({"GET", file.path, "web", 0, HandleWebFile});
  }
  return routes;
}

}  // namespace carillon
