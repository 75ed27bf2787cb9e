
#include <filesystem>
#include <memory>

#include <fmt/ranges.h>

#include "base/process/machine_name.h"
#include "net/login/token.h"
#include "ring/changes/user_change.h"
#include "tools/carillon/new_token.h"
#include "tools/carillon/verbs/verbs.h"
#include "tools/load/time_text.h"

namespace carillon {
namespace {

const VerbText kLoginText = {
    .name = "login",
    .group = kForAccess,
    .description = "Log in and save a token for later commands",
    .examples =
        "Asks for the password and creates a token. Saves the token, --endpoint, and --certs in\n"
        "the profile, ~/.config/carillon/profile.json, which only you can read. Later commands\n"
        "use the profile. Programs put the password in the file that CARILLON_PASSWORD_FILE\n"
        "names.\n\n"
        "  carillon login ann --endpoint 10.0.0.1:7480 --certs ~/certs\n"
        "  carillon logout",
};

const VerbText kLogoutText = {
    .name = "logout",
    .group = kForAccess,
    .description = "Revoke the saved token and remove the profile",
    .examples = "  carillon logout",
};

struct LoginOptions {
  std::string name;
  std::string expires = "90d";
};

// Whose it is, the ring knows: to whoever is no admin it shows only him.
Status EndToken(AdminCalls* admin, const std::string& token) {
  const std::string id = KeyIdOf(HashOfToken(token));
  ASSIGN_OR_RETURN(const auto listed, admin->Call(v1::ListUsersRequest()));
  for (const v1::User& user : listed.users()) {
    for (const v1::Token& one : user.tokens()) {
      if (IdOfToken(one) == id) return RevokeUserToken(admin, user.name(), id).status();
    }
  }
  return OkStatus();  // it has ended
}

Outcome RunLogin(Session* session, const LoginOptions& options) {
  ASSIGN_OR_USAGE(const std::uint64_t seconds, ParseTtl(options.expires));
  session->options.user = options.name;
  ASSIGN_OR_USAGE(Login login, session->MakeLogin());
  ASSIGN_OR_RETURN(AdminCalls* const admin, session->users());
  ASSIGN_OR_RETURN(const auto listed, admin->Call(v1::ListUsersRequest()));
  if (listed.users().empty()) {
    return FailedPrecondition("this cluster has no users: no login is needed");
  }
  ASSIGN_OR_RETURN(
      const NewToken made,
      MakeToken(admin, options.name, std::string(kLoginNote) + MachineName(), seconds));
  Profile profile{.login = {.certs = login.certs, .token = made.token}};
  if (!login.certs.empty()) profile.login.certs = std::filesystem::absolute(login.certs);
  ASSIGN_OR_RETURN(profile.endpoints, ParseEndpoints(session->options.endpoint));
  const std::optional<Profile>& old = session->profile();  // as it was read
  if (const Status written = WriteProfile(profile); !written.ok()) {
    (void)RevokeUserToken(admin, options.name, made.id);  // nobody has it
    return written;
  }
  if (old && !old->login.token.empty() && old->endpoints == profile.endpoints) {
    (void)EndToken(admin, old->login.token);  // else it ends by itself
  }
  return session->out().Write(fmt::format(
      "logged in to {} as {}, {} ({})\n", fmt::join(profile.endpoints, ","), options.name,
      seconds == 0 ? "forever" : "for " + options.expires, ProfilePath()));
}

Outcome RunLogout(Session* session) {
  const std::optional<Profile>& profile = session->profile();
  if (!profile) return NotFound("not logged in: there is no profile {}", ProfilePath());
  if (!profile->login.token.empty()) {
    ASSIGN_OR_RETURN(auto admin,
                     AdminCalls::Open({.endpoints = profile->endpoints, .login = profile->login}));
    const Status ended = EndToken(admin.get(), profile->login.token);
    const bool is_over = ended.code() == StatusCode::kUnauthenticated;
    if (!ended.ok() && !is_over) {
      return Annotate(ended, "cannot revoke the login token, so the token is still valid");
    }
  }
  std::error_code error;
  if (!std::filesystem::remove(ProfilePath(), error)) {
    return Unavailable("{}: {}", ProfilePath(), error.message());
  }
  return session->out().Write(
      fmt::format("logged out of {}\n", fmt::join(profile->endpoints, ",")));
}

}  // namespace

void AddLogin(CommandParser* parser, Session* session) {
  auto options = std::make_shared<LoginOptions>();
  Command verb = parser->root().AddVerb(kLoginText);
  verb.Positional("NAME", &options->name, "the user");
  verb.Value("--expires", &options->expires, "lifetime of the token: 90d, 36h, forever");
  verb.OnRun([=] { return RunLogin(session, *options); });
}

void AddLogout(CommandParser* parser, Session* session) {
  Command verb = parser->root().AddVerb(kLogoutText);
  verb.OnRun([=] { return RunLogout(session); });
}

}  // namespace carillon
