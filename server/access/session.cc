#include "server/access/session.h"

#include <optional>
#include <ranges>
#include <vector>

#include <absl/strings/numbers.h>

#include "net/login/token.h"

namespace carillon {
namespace {

std::optional<SessionKey> ParseSessionKey(std::string_view text) {
  const auto parts = text | std::views::split(':') | std::ranges::to<std::vector<std::string>>();
  std::uint64_t version = 0;
  std::uint64_t created = 0;
  if (parts.size() != 4 || !absl::SimpleAtoi(parts[2], &version) ||
      !absl::SimpleAtoi(parts[3], &created)) {
    return std::nullopt;
  }
  return SessionKey{
      .user = parts[0], .secret = parts[1], .version = StateVersion(version), .created = created};
}

// A browser has one cookie for each port of the host on which its user has logged in.
std::vector<std::string_view> SessionCookiesIn(std::string_view header) {
  constexpr std::size_t kMaxSessionCookies = 16;
  std::vector<std::string_view> values;
  for (const auto part : header | std::views::split(';')) {
    std::string_view cookie(part);
    while (cookie.starts_with(' ')) cookie.remove_prefix(1);
    if (!cookie.starts_with(kSessionCookie) || !cookie.contains('=')) continue;
    values.push_back(cookie.substr(cookie.find('=') + 1));
    if (values.size() == kMaxSessionCookies) break;
  }
  return values;
}

// The limit on the age is for the key of another cluster, whose version this one may never reach.
bool IsOnItsWay(const SessionKey& key, const ClusterState& state, std::uint64_t now) {
  constexpr std::uint64_t kMaxSecondsToArrive = 60;
  return key.version > state.version && now < key.created + kMaxSecondsToArrive;
}

Status SessionHasEnded() {
  return MakeStatus(StatusCode::kUnauthenticated,
                    "unauthorized: the session has ended; log in again");
}

}  // namespace

std::string ToString(const SessionKey& key) {
  return fmt::format("{}:{}:{}:{}", key.user, key.secret, key.version.value(), key.created);
}

TokenHash HashOfSession(const SessionKey& key, std::string_view cookie, const User& user) {
  std::string text = fmt::format("session\n{}\n{}\n{}\n", key.secret, cookie, user.password);
  for (const auto& [bucket, rights] : user.grants) text += fmt::format("{} {}\n", bucket, rights);
  return HashOfToken(text);
}

StatusOr<Caller> CallerOfSession(const ClusterState& state, std::string_view key,
                                 std::string_view cookies, std::uint64_t now) {
  const std::optional<SessionKey> parsed = ParseSessionKey(key);
  if (!parsed) return SessionHasEnded();
  if (IsOnItsWay(*parsed, state, now)) {
    return Unavailable("this node has not received the session yet: retry in a moment");
  }
  const auto user = state.users.users.find(parsed->user);
  if (user == state.users.users.end()) return SessionHasEnded();
  for (const std::string_view cookie : SessionCookiesIn(cookies)) {
    Caller caller{.kind = Caller::Kind::kToken,
                  .name = parsed->user,
                  .token = HashOfSession(*parsed, cookie, user->second)};
    if (UserOf(state.users, caller, now) != nullptr) return caller;
  }
  return SessionHasEnded();
}

}  // namespace carillon
