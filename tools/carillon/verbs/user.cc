#include <algorithm>
#include <memory>

#include "base/text/json_writer.h"
#include "base/text/units.h"
#include "net/login/password.h"
#include "net/login/token.h"
#include "ring/changes/user_change.h"
#include "ring/state/user_section.h"
#include "tools/carillon/if_not_exists.h"
#include "tools/carillon/new_token.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/password_input.h"
#include "tools/carillon/verbs/verbs.h"
#include "tools/load/time_text.h"

namespace carillon {
namespace {

const VerbText kUserText = {
    .name = "user",
    .group = kForAccess,
    .description = "Manage users, their permissions, and tokens for programs",
    .examples =
        "The first user becomes an admin of everything. From then on every request to the\n"
        "cluster needs a login, even from the nodes' own machines. A permission applies to one\n"
        "bucket, or to all buckets with '*'.\n\n"
        "  read   read events and run queries\n"
        "  write  store events\n"
        "  admin  read, write, delete, and change the bucket; on '*' also the ring and users\n\n"
        "Changes take effect on every node within 2 seconds.\n\n"
        "  carillon user create ann\n"
        "  carillon user create shop-logger --write shop --no-password\n"
        "  carillon user token shop-logger --note 'web servers' --expires 90d\n"
        "  carillon user grant ann --read shop",
};

struct RightOptions {
  std::vector<std::string> read;
  std::vector<std::string> write;
  std::vector<std::string> admin;

  Grants ToGrants() const {
    Grants grants;
    for (const auto& [buckets, right] :
         {std::pair(&read, Right::kRead), {&write, Right::kWrite}, {&admin, Right::kAdmin}}) {
      for (const std::string& bucket : *buckets) grants[bucket] |= RightsOf(right);
    }
    return grants;
  }
};

constexpr std::pair<v1::Right, Right> kRightsOfMessages[] = {{v1::RIGHT_READ, Right::kRead},
                                                             {v1::RIGHT_WRITE, Right::kWrite},
                                                             {v1::RIGHT_ADMIN, Right::kAdmin}};

void AddGrants(const Grants& grants, google::protobuf::RepeatedPtrField<v1::Grant>* messages) {
  for (const auto& [bucket, rights] : grants) {
    v1::Grant* const grant = messages->Add();
    grant->set_bucket(bucket);
    for (const auto& [number, right] : kRightsOfMessages) {
      if ((rights & RightsOf(right)) != 0) grant->add_rights(number);
    }
  }
}

bool HasRight(const v1::Grant& grant, v1::Right right) {
  return std::find(grant.rights().begin(), grant.rights().end(), right) != grant.rights().end();
}

struct UserOptions {
  std::string name;
  RightOptions rights;
  std::string password_file;
  bool no_password = false;
};

struct TokenOptions {
  std::string name;
  std::string note;
  std::string expires = "forever";
  std::string revoke;
};

// What the ring keeps of the password that the user is to have.
StatusOr<std::string> PasswordText(const UserOptions& options) {
  if (options.no_password) return std::string();
  ASSIGN_OR_RETURN(const std::string password, NewPassword(options.name, options.password_file));
  ASSIGN_OR_RETURN(const std::string salt, RandomBytes(kSaltBytes));
  return ToText(StorePassword(password, salt));
}

Outcome PrintUserChange(Session* session, const std::string& what, StateVersion version) {
  if (session->json()) {
    return session->out().Write(fmt::format("{{\"version\":{}}}\n", version));
  }
  return session->out().Write(what + "\n");
}

Outcome RunUserCreate(Session* session, const UserOptions& options) {
  User user{.grants = options.rights.ToGrants()};
  ASSIGN_OR_RETURN(AdminCalls* const admin, session->users());
  ASSIGN_OR_RETURN(const auto listed, admin->Call(v1::ListUsersRequest()));
  const bool is_first = listed.users().empty();
  if (is_first && user.grants.empty()) user.grants[kEveryBucket] = RightsOf(Right::kAdmin);
  if (const Status good = CheckUser(options.name, user); !good.ok()) return UsageError(good);
  v1::CreateUserRequest request;
  request.mutable_user()->set_name(options.name);
  ASSIGN_OR_USAGE(*request.mutable_user()->mutable_password(), PasswordText(options));
  AddGrants(user.grants, request.mutable_user()->mutable_grants());
  ASSIGN_OR_RETURN(const StateVersion version, admin->Change(request));
  std::string text = fmt::format("created {}", options.name);
  if (is_first) {
    text += ", an admin of everything. From now on every request to this cluster needs a login";
  } else if (user.grants.empty()) {
    text += fmt::format(". The user has no permissions yet: carillon user grant {} --read BUCKET",
                        options.name);
  }
  return PrintUserChange(session, text, version);
}

template <typename Request>
Outcome RunRights(Session* session, const UserOptions& options, const std::string& said) {
  const Grants grants = options.rights.ToGrants();
  if (grants.empty()) {
    return UsageError(InvalidArgument("name a permission: --read, --write, or --admin BUCKET"));
  }
  for (const auto& [bucket, rights] : grants) {
    if (const Status good = CheckGrant(bucket, rights); !good.ok()) return UsageError(good);
  }
  ASSIGN_OR_RETURN(AdminCalls* const admin, session->users());
  RETURN_IF_ERROR(admin->Call(v1::ListUsersRequest()).status());  // finds an endpoint that answers
  auto request = RequestFor<Request>(options.name);
  AddGrants(grants, request.mutable_grants());
  ASSIGN_OR_RETURN(const StateVersion version, admin->Change(request));
  return PrintUserChange(session, said, version);
}

Outcome RunUserRemove(Session* session, const std::string& name) {
  ASSIGN_OR_RETURN(AdminCalls* const admin, session->users());
  RETURN_IF_ERROR(admin->Call(v1::ListUsersRequest()).status());  // finds an endpoint that answers
  ASSIGN_OR_RETURN(const StateVersion version,
                   admin->Change(RequestFor<v1::RemoveUserRequest>(name)));
  return PrintUserChange(session, fmt::format("removed {} and its tokens", name), version);
}

Outcome RunPassword(Session* session, const UserOptions& options) {
  ASSIGN_OR_RETURN(AdminCalls* const admin, session->users());
  ASSIGN_OR_RETURN(const auto listed, admin->Call(v1::ListUsersRequest()));
  const auto is_named = [&](const v1::User& user) { return user.name() == options.name; };
  if (std::none_of(listed.users().begin(), listed.users().end(), is_named)) {
    return NotFound("no user '{}'", options.name);
  }
  auto request = RequestFor<v1::SetPasswordRequest>(options.name);
  ASSIGN_OR_USAGE(*request.mutable_password(), PasswordText(options));
  ASSIGN_OR_RETURN(const StateVersion version, admin->Change(request));
  return PrintUserChange(
      session, options.no_password ? "password login is disabled" : "changed the password",
      version);
}

Outcome RunToken(Session* session, const TokenOptions& options) {
  ASSIGN_OR_USAGE(const std::uint64_t seconds, ParseTtl(options.expires));
  if (const Status good = CheckToken({.note = options.note}); !good.ok()) return UsageError(good);
  if (options.note.starts_with(kLoginNote)) {  // a new password would end such a token
    return UsageError(InvalidArgument("notes that begin with '{}' are reserved", kLoginNote));
  }
  ASSIGN_OR_RETURN(AdminCalls* const admin, session->users());
  RETURN_IF_ERROR(admin->Call(v1::ListUsersRequest()).status());  // finds an endpoint that answers
  if (!options.revoke.empty()) {
    // Whoever has only the token that leaked can end it by that.
    const std::string id = options.revoke.starts_with(kTokenPrefix)
                               ? HexOf(HashOfToken(options.revoke))
                               : options.revoke;
    ASSIGN_OR_RETURN(const StateVersion version, RevokeUserToken(admin, options.name, id));
    return PrintUserChange(session, "revoked", version);
  }
  ASSIGN_OR_RETURN(const NewToken made, MakeToken(admin, options.name, options.note, seconds));
  if (session->json()) {
    JsonWriter json;
    json.BeginObject().Field("token", made.token).Field("id", made.id).Field("user", options.name);
    return session->out().Write(json.Field("version", made.version.value()).EndObject().Take() +
                                "\n");
  }
  RETURN_IF_ERROR(session->out().Write(made.token + "\n"));
  RETURN_IF_ERROR(session->out().Flush());
  fmt::print(stderr,
             "The token is shown only once. To revoke it: carillon user token {} --revoke {}\n",
             options.name, made.id);
  return OkStatus();
}

std::string BucketsWith(const v1::User& user, v1::Right right) {
  std::string text;
  for (const v1::Grant& grant : user.grants()) {
    if (HasRight(grant, right)) text += (text.empty() ? "" : " ") + grant.bucket();
  }
  return text;
}

void WriteUserJson(const v1::User& user, JsonWriter* json) {
  json->BeginObject().Field("name", user.name()).Key("has_password").Bool(user.has_password());
  json->Key("grants").BeginObject();
  for (const v1::Grant& grant : user.grants()) {
    json->Key(grant.bucket()).BeginArray();
    for (const auto& [number, right] : kRightsOfMessages) {
      if (HasRight(grant, number)) json->Text(ToString(right));
    }
    json->EndArray();
  }
  json->EndObject().Key("tokens").BeginArray();
  for (const v1::Token& token : user.tokens()) {
    json->BeginObject().Field("id", IdOfToken(token)).Field("note", token.note());
    json->Field("created", token.created()).Field("expires", token.expires()).EndObject();
  }
  json->EndArray().EndObject();
}

bool HasExpired(const v1::Token& token) {
  return token.expires() != 0 && token.expires() <= Now().value();
}

// A token has no name. It exists if the user has a valid token with that note.
Status CheckTokenAbsent(Session* session, const TokenOptions& options) {
  if (!options.revoke.empty()) return OkStatus();
  ASSIGN_OR_RETURN(AdminCalls* const admin, session->users());
  ASSIGN_OR_RETURN(const auto listed, admin->Call(v1::ListUsersRequest()));
  for (const v1::User& user : listed.users()) {
    if (user.name() != options.name) continue;
    for (const v1::Token& token : user.tokens()) {
      if (token.note() != options.note || HasExpired(token)) continue;
      return AlreadyExists("user {} has the token {}", user.name(), IdOfToken(token));
    }
  }
  return OkStatus();
}

std::string TokensText(const v1::User& user) {
  std::string text;
  for (const v1::Token& token : user.tokens()) {
    text += fmt::format("{}{}{}{}", text.empty() ? "" : ", ", IdOfToken(token),
                        token.note().empty() ? "" : " " + token.note(),
                        HasExpired(token) ? " (expired)" : "");
  }
  return text;
}

Outcome RunUserList(Session* session) {
  ASSIGN_OR_RETURN(AdminCalls* const admin, session->users());
  ASSIGN_OR_RETURN(const auto listed, admin->Call(v1::ListUsersRequest()));
  if (listed.users().empty() && !session->json()) {
    return session->out().Write(
        "no users: anyone who can reach the cluster has full access (create a user: carillon user "
        "create NAME)\n");
  }
  Table table({{"user"}, {"reads"}, {"writes"}, {"admin of"}, {"password"}, {"tokens"}});
  JsonWriter json;
  json.BeginArray();
  for (const v1::User& user : listed.users()) {
    WriteUserJson(user, &json);
    table.Add({user.name(), BucketsWith(user, v1::RIGHT_READ), BucketsWith(user, v1::RIGHT_WRITE),
               BucketsWith(user, v1::RIGHT_ADMIN), user.has_password() ? "yes" : "no",
               TokensText(user)});
  }
  return session->out().Write(session->json() ? json.EndArray().Take() + "\n" : table.Render());
}

void AddRights(Command* verb, RightOptions* rights) {
  verb->Values("--read", &rights->read, "a bucket to read, or '*' for all; repeat for more");
  verb->Values("--write", &rights->write, "a bucket to write");
  verb->Values("--admin", &rights->admin, "a bucket to be an admin of");
}

void AddPassword(Command* verb, UserOptions* options) {
  verb->Value("--password-file", &options->password_file,
              "take the password from the first line of FILE; -: standard input");
  verb->Flag("--no-password", &options->no_password, "disable password login for this user");
}

void AddUserCreate(Command* user, Session* session) {
  auto options = std::make_shared<UserOptions>();
  Command verb = user->AddVerb(
      {"create", "", "Create a user",
       "On a terminal, asks for the password. Programs pass it with --password-file or on\n"
       "standard input. Programs should log in with a token (carillon user token).\n\n"
       "  carillon user create ann\n"
       "  carillon user create bob --read shop --read events\n"
       "  carillon user create shop-logger --write shop --no-password"});
  verb.Positional("NAME", &options->name, "letters, digits, '_', '.', '-'");
  AddRights(&verb, &options->rights);
  AddPassword(&verb, options.get());
  OnCreate(&verb, [=] { return RunUserCreate(session, *options); });
}

void AddGrantAndRevoke(Command* user, Session* session) {
  auto grant = std::make_shared<UserOptions>();
  Command verb = user->AddVerb({"grant", "", "Grant permissions to a user",
                                "  carillon user grant bob --write shop\n"
                                "  carillon user grant ann --admin '*'"});
  verb.Positional("NAME", &grant->name, "the user");
  AddRights(&verb, &grant->rights);
  verb.OnRun([=] { return RunRights<v1::GrantRightsRequest>(session, *grant, "granted"); });

  auto revoke = std::make_shared<UserOptions>();
  Command take =
      user->AddVerb({"revoke", "", "Revoke permissions from a user",
                     "Revoking a permission on one bucket does not affect a permission on '*'.\n\n"
                     "  carillon user revoke bob --write shop"});
  take.Positional("NAME", &revoke->name, "the user");
  AddRights(&take, &revoke->rights);
  take.OnRun([=] { return RunRights<v1::RevokeRightsRequest>(session, *revoke, "revoked"); });
}

void AddPasswordAndToken(Command* user, Session* session) {
  auto password = std::make_shared<UserOptions>();
  Command change =
      user->AddVerb({"password", "", "Change a user's password",
                     "Users may change their own password, but not with a token, such as\n"
                     "that of carillon login: --user asks for the current password.\n"
                     "The change ends the user's logins and sessions. Other tokens stay valid.\n\n"
                     "  carillon --user ann user password ann"});
  change.Positional("NAME", &password->name, "the user");
  AddPassword(&change, password.get());
  change.OnRun([=] { return RunPassword(session, *password); });

  auto options = std::make_shared<TokenOptions>();
  Command token = user->AddVerb(
      {"token", "", "Create a token for a program, and show it once",
       "A token has all permissions of its user. Only its SHA-256 hash is stored. Standard\n"
       "output has the token alone.\n\n"
       "  carillon user token collector > token\n"
       "  carillon user token shop-logger --note 'web servers' --expires 90d\n"
       "  carillon user token shop-logger --revoke 9f86d081884c"});
  token.Positional("NAME", &options->name, "the user who owns the token");
  token.Value("--note", &options->note, "a comment, such as where the token is used");
  token.Value("--expires", &options->expires, "lifetime of the token: 90d, 36h, forever");
  token.Value("--revoke", &options->revoke,
              "revoke a token, given its id, a prefix of the id, or the token");
  OnCreate(
      &token, [=] { return RunToken(session, *options); },
      [=] { return CheckTokenAbsent(session, *options); });
}

}  // namespace

void AddUser(CommandParser* parser, Session* session) {
  Command user = parser->root().AddVerb(kUserText);
  user.RequireVerb();
  AddUserCreate(&user, session);
  AddGrantAndRevoke(&user, session);
  Command list = user.AddVerb({"list", "", "List users and their permissions",
                               "Users who are not admins see only themselves.\n\n"
                               "  carillon user list"});
  list.OnRun([=] { return RunUserList(session); });
  auto name = std::make_shared<std::string>();
  Command remove =
      user.AddVerb({"remove", "", "Remove a user and its tokens", "  carillon user remove bob"});
  remove.Positional("NAME", name.get(), "the user");
  remove.OnRun([=] { return RunUserRemove(session, *name); });
  AddPasswordAndToken(&user, session);
}

}  // namespace carillon
