#include "server/http/request_guard.h"

#include <absl/algorithm/container.h>
#include <absl/strings/ascii.h>

#include "net/http/known_host.h"
#include "server/access/access_table.h"
#include "server/http/problem_json.h"
#include "server/http/router.h"

namespace carillon {
namespace {

template <typename... Args>
Status Denied(fmt::format_string<Args...> format, Args&&... args) {
  return MakeStatus(StatusCode::kPermissionDenied,
                    fmt::format(format, std::forward<Args>(args)...));
}

std::string Lower(std::string_view text) {
  return absl::AsciiStrToLower(std::string(text));
}

// Whether a page of `origin` was served under `host`.
bool IsSame(std::string_view origin, std::string_view host) {
  constexpr std::pair<std::string_view, std::string_view> kSchemes[] = {{"http://", "80"},
                                                                        {"https://", "443"}};
  for (const auto& [scheme, port] : kSchemes) {
    if (!origin.starts_with(scheme)) continue;
    const HostAndPort page = ParseHostHeader(origin.substr(scheme.size()));
    const HostAndPort asked = ParseHostHeader(host);
    const auto port_of = [usual = port](const HostAndPort& one) {
      return one.port.empty() ? usual : std::string_view(one.port);
    };
    return page.name == asked.name && port_of(page) == port_of(asked);
  }
  return false;
}

Status CheckSameOrigin(const RequestSource& source, std::string_view action) {
  if (!source.origin || IsSame(*source.origin, source.host)) return OkStatus();
  return Denied("a page from '{}' may not {} at '{}'; a proxy must forward the Host header",
                *source.origin, action, source.host);
}

bool NeedsJson(const HttpRoute& route, const RequestSource& source) {
  switch (route.kind) {
    case RouteKind::kChange:
      return false;
    case RouteKind::kRingChange:
      return true;
    case RouteKind::kQuestion:
      return source.origin.has_value();
    case RouteKind::kSession:
      return route.max_body_bytes > 0;
  }
  return true;
}

bool NeedsNoLogin(const HttpRoute& route) {
  const AccessRule* rule = FindAccessRule(route.name);
  return rule != nullptr && rule->need == Need::kNothing;
}

}  // namespace

Status RequestGuard::CheckHost(std::string_view host) const {
  const bool is_known = IsKnownHost(host, names_.own) || IsKnownHost(host, names_.configured);
  if (is_known && !host.empty()) return OkStatus();
  return Denied("the host name '{}' is unknown: add it to http_names in the node's configuration",
                ParseHostHeader(host).name);
}

Status RequestGuard::CheckOrigin(const RequestSource& source) const {
  if (!source.origin) return OkStatus();
  RETURN_IF_ERROR(CheckSameOrigin(source, "make changes"));
  return CheckHost(source.host);
}

Status RequestGuard::CheckRingChange(const RequestSource& source) const {
  if (!is_private_ || !source.is_local) {
    return Denied(
        "changing the ring over HTTP requires a login (carillon user create), or a local request "
        "to a node whose HTTP port listens only on loopback; or use the command line: carillon "
        "ring");
  }
  RETURN_IF_ERROR(CheckHost(source.host));
  const std::string name = ParseHostHeader(source.host).name;
  if (source.is_forwarded && !absl::c_linear_search(names_.configured, name)) {
    return Denied("the request came through a proxy: its host name must be listed in http_names");
  }
  return OkStatus();
}

std::optional<HttpResponse> RequestGuard::Refusal(const HttpRoute& route,
                                                  const RequestSource& source) const {
  // No browser leaves out the Host.
  if (!source.is_logged_in && !source.host.empty() && !NeedsNoLogin(route)) {
    if (const Status known = CheckHost(source.host); !known.ok()) return Problem(known);
  }
  if (route.kind == RouteKind::kSession || !source.session_key.empty()) {
    if (const Status same = CheckSameOrigin(source, "log in"); !same.ok()) return Problem(same);
  }
  if (route.method == "GET") return std::nullopt;
  const bool is_ring_change = route.kind == RouteKind::kRingChange;
  const bool is_change = is_ring_change || route.kind == RouteKind::kChange;
  Status status = is_change ? CheckOrigin(source) : OkStatus();
  if (status.ok() && is_ring_change && !source.is_logged_in) status = CheckRingChange(source);
  if (!status.ok()) return Problem(status);
  if (!NeedsJson(route, source)) return std::nullopt;
  const std::string type = Lower(source.content_type.substr(0, source.content_type.find(';')));
  if (type == kJsonType) return std::nullopt;
  return Problem(415, InvalidArgument("Content-Type is '{}'; expected {}", type, kJsonType));
}

}  // namespace carillon
