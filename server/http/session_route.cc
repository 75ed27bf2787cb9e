#include "server/http/session_route.h"

#include <algorithm>
#include <utility>

#include <absl/strings/ascii.h>
#include <sodium.h>

#include "base/text/base64.h"
#include "base/text/json_writer.h"
#include "net/http/known_host.h"
#include "net/login/authorization.h"
#include "net/login/token.h"
#include "ring/changes/user_change.h"
#include "server/access/session.h"
#include "server/http/json_reader.h"
#include "server/http/route_admin.h"

namespace carillon {
namespace {

// The AccessGate has initialized the library.
std::string NewSessionSecret() {
  std::string random(kTokenBytes, '\0');
  randombytes_buf(random.data(), random.size());
  return ToUrlBase64(random);
}

// The name has the port, because all ports of a host share their cookies. Without the attribute
// Path, the cookie is for the directory of the request, under whatever path a proxy serves it.
std::string SessionCookieOf(const HttpRequest& request, std::string_view value,
                            std::uint64_t seconds) {
  const std::string port = ParseHostHeader(request.host).port;
  const bool has_port = !port.empty() && std::ranges::all_of(port, absl::ascii_isdigit);
  return fmt::format("{}{}={}; Max-Age={}; HttpOnly; SameSite=Strict{}", kSessionCookie,
                     has_port ? "_" + port : "", value, seconds,
                     request.is_https ? "; Secure" : "");
}

// nullptr: the caller has not logged in by a session.
const TokenRecord* SessionOfCaller(const UserSection& users, const Caller& caller) {
  const auto user = users.users.find(caller.name);
  if (caller.kind != Caller::Kind::kToken || user == users.users.end()) return nullptr;
  const auto token = user->second.tokens.find(caller.token);
  return token != user->second.tokens.end() && IsSession(token->second) ? &token->second : nullptr;
}

std::string_view NameOfLogin(Caller::Kind kind) {
  switch (kind) {
    case Caller::Kind::kNobody:
      return "none";
    case Caller::Kind::kPassword:
      return "password";
    case Caller::Kind::kToken:
      return "token";
    case Caller::Kind::kCertificate:
    case Caller::Kind::kMember:
      return "certificate";
  }
  return "none";
}

void WritePermissions(const Grants& grants, JsonWriter* json) {
  json->Key("permissions").BeginObject();
  for (const auto& [bucket, rights] : grants) {
    json->Key(bucket).BeginArray();
    for (const Right right : {Right::kRead, Right::kWrite, Right::kAdmin}) {
      if ((rights & (RightsOf(right) | RightsOf(Right::kAdmin))) != 0) json->Text(ToString(right));
    }
    json->EndArray();
  }
  json->EndObject();
}

Grants GrantsOfCaller(const UserSection& users, const Caller& caller) {
  if (users.users.empty()) return {{kEveryBucket, kAllRights}};
  const auto user = users.users.find(caller.name);
  return user == users.users.end() || caller.kind == Caller::Kind::kMember ? Grants()
                                                                           : user->second.grants;
}

StatusOr<Credentials> ReadLoginBody(ByteSpan body) {
  Credentials login;
  RETURN_IF_ERROR(
      ForEachMember(body, [&](std::string_view name, simdjson::dom::element value) -> Status {
        if (name != "user" && name != "password") {
          return InvalidArgument("unknown field '{}': expected user and password", name);
        }
        ASSIGN_OR_RETURN(const std::string_view text, JsonText(name, value));
        (name == "user" ? login.user : login.secret) = text;
        return OkStatus();
      }));
  if (login.user.empty()) return InvalidArgument("user is empty");
  return login;
}

// Returns the visit of the user whose password is in the body.
StatusOr<Visit> CheckLogin(const RouteContext& context, const HttpRequest& request) {
  AccessGate* const gate = context.core->gate();
  ASSIGN_OR_RETURN(const Credentials login, ReadLoginBody(request.body));
  RETURN_IF_ERROR(gate->CheckStateIsTrusted());
  Visit visit{.call = request.visit.call, .address = request.visit.address};
  const StatusOr<CallerRef> caller =
      gate->Identify({.authorization = AuthorizationOf(login), .address = visit.address});
  if (!caller.ok()) {
    gate->Audit(visit, caller.status());
    return caller.status();
  }
  visit.caller = *caller;
  if (visit.caller->kind == Caller::Kind::kPassword) return visit;
  RETURN_IF_ERROR(gate->CheckNeed(*visit.caller, Need::kLogin, {}));
  return FailedPrecondition("the cluster has no users, and needs no login");
}

// A person waits for the result, so the change has a short deadline.
void ChangeSessions(const RouteContext& context, const HttpRequest& request, StateChange change,
                    NodeAdmin::Done done) {
  constexpr Duration kSessionTimeout = std::chrono::seconds(5);
  NodeAdmin admin = AdminOf(context, request);
  admin.deadline = context.clock->Now() + kSessionTimeout;
  admin.Change(std::move(change), [done = std::move(done)](Answer answer) {
    if (answer.status.code() == StatusCode::kDeadlineExceeded) {
      answer.status =
          Unavailable("cannot change a session: no majority of the nodes has responded");
    }
    done(answer);
  });
}

}  // namespace

void HandleSession(const RouteContext& context, HttpRequest request, Reply reply) {
  const SharedState state = context.core->node()->state();
  const Caller& caller = *request.visit.caller;
  const TokenRecord* const session = SessionOfCaller(state->users, caller);
  JsonWriter json;
  json.BeginObject().Field("user", caller.name);
  json.Field("login", session != nullptr ? "session" : NameOfLogin(caller.kind));
  if (session != nullptr) json.Field("expires", session->expires);
  WritePermissions(GrantsOfCaller(state->users, caller), &json);
  reply(TextResponse(kJsonType, json.EndObject().Take() + "\n"));
}

void HandleLogin(const RouteContext& context, HttpRequest request, Reply reply) {
  const StatusOr<Visit> visit = CheckLogin(context, request);
  if (!visit.ok()) return reply(Problem(visit.status()));
  const SessionKey key{.user = visit->caller->name,
                       .secret = NewSessionSecret(),
                       .created = WallSeconds(context.clock->WallNow())};
  const std::string cookie = NewSessionSecret();
  const auto begin = [caller = visit->caller, key,
                      cookie](const ClusterState& state) -> StatusOr<ClusterState> {
    const User* const user = UserOf(state.users, *caller, key.created);
    if (user == nullptr) {
      return MakeStatus(StatusCode::kUnauthenticated, "unauthorized: the password has changed");
    }
    return WithSessionAdded(state, key.user, HashOfSession(key, cookie, *user), key.created);
  };
  auto respond = [core = context.core, visit = *visit, key, reply = std::move(reply),
                  header =
                      SessionCookieOf(request, cookie, kSessionSeconds)](const Answer& answer) {
    core->gate()->Audit(visit, answer.status);
    if (!answer.status.ok()) return reply(Problem(answer.status));
    SessionKey stored = key;
    stored.version = answer.version;
    JsonWriter json;
    json.BeginObject().Field("user", key.user).Field("login", "session");
    json.Field("expires", key.created + kSessionSeconds).Field("key", ToString(stored));
    WritePermissions(GrantsOfCaller(core->node()->state()->users, *visit.caller), &json);
    HttpResponse response = TextResponse(kJsonType, json.EndObject().Take() + "\n");
    response.headers.emplace_back("Set-Cookie", header);
    reply(std::move(response));
  };
  ChangeSessions(context, request, begin, std::move(respond));
}

void HandleLogout(const RouteContext& context, HttpRequest request, Reply reply) {
  const CallerRef caller = request.visit.caller;
  if (SessionOfCaller(context.core->node()->state()->users, *caller) == nullptr) {
    return reply(Problem(InvalidArgument("the request has no session to end")));
  }
  const auto end = [caller](const ClusterState& state) {
    return WithSessionRemoved(state, caller->name, caller->token);
  };
  auto respond = [reply = std::move(reply),
                  header = SessionCookieOf(request, "", 0)](const Answer& answer) {
    const bool has_ended = answer.status.ok() || answer.status.code() == StatusCode::kNotFound;
    HttpResponse response = has_ended ? TextResponse(kJsonType, "{}\n") : Problem(answer.status);
    response.headers.emplace_back("Set-Cookie", header);
    reply(std::move(response));
  };
  ChangeSessions(context, request, end, std::move(respond));
}

}  // namespace carillon
