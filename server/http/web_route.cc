#include "server/http/web_route.h"

#include <algorithm>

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

std::string_view Trimmed(std::string_view text) {
  while (text.starts_with(' ') || text.starts_with('\t')) text.remove_prefix(1);
  while (text.ends_with(' ') || text.ends_with('\t')) text.remove_suffix(1);
  return text;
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
  while (!accept_encoding.empty()) {
    const std::string_view one = accept_encoding.substr(0, accept_encoding.find(','));
    accept_encoding.remove_prefix(std::min(accept_encoding.size(), one.size() + 1));
    const std::size_t semicolon = std::min(one.find(';'), one.size());
    if (Trimmed(one.substr(0, semicolon)) != "gzip") continue;
    const std::string_view quality = Trimmed(one.substr(std::min(semicolon + 1, one.size())));
    return !quality.starts_with("q=0") || quality.find_first_of("123456789") < quality.size();
  }
  return false;
}

HttpResponse WebFileResponse(const WebFile& file, const HttpRequest& request) {
  HttpResponse response;
  response.content_type = file.content_type;
  response.headers = {{"Cache-Control", "no-cache"},
                      {"Content-Security-Policy", PolicyOf(file)},
                      {"ETag", "W/" + std::string(file.tag)},
                      {"Referrer-Policy", "no-referrer"},
                      {"Vary", "Accept, Accept-Encoding"}};
  if (request.if_none_match == "*" || request.if_none_match.find(file.tag) != std::string::npos) {
    response.status = 304;
    return response;
  }
  const bool packed = TakesGzip(request.accept_encoding);
  if (packed) response.headers.emplace_back("Content-Encoding", "gzip");
  response.body = SharedBytes(Bytes(packed ? file.gzip : file.bytes));
  return response;
}

void HandleIndex(const RouteContext& context, HttpRequest request, Reply reply) {
  const WebFile* page = FindWebFile(kIndexPath);
  if (page != nullptr && request.accept.find("text/html") != std::string::npos) {
    return reply(WebFileResponse(*page, request));
  }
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
