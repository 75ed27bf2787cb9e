#include <filesystem>
#include <memory>

#include <fmt/ranges.h>

#include "base/text/json_writer.h"
#include "tools/carillon/contexts.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/verbs/verbs.h"

namespace carillon {
namespace {

const VerbText kContextText = {
    .name = "context",
    .group = kForAccess,
    .description = "Name clusters, so that --context chooses one",
    .examples =
        "A context saves the endpoints, the certificates, and the login of one cluster.\n\n"
        "  carillon context set east --endpoint 10.0.0.1:7480 --certs ~/certs-east\n"
        "  carillon --context east login ann\n"
        "  carillon --context east ring status\n"
        "  carillon --context east logout       # also removes the context",
};

Outcome RunContextSet(Session* session, const std::string& name) {
  Profile profile;
  ASSIGN_OR_USAGE(profile.endpoints, ParseEndpoints(session->options.endpoint));
  if (const Status selected = SelectContext(name); !selected.ok()) return UsageError(selected);
  ASSIGN_OR_RETURN(const std::optional<Profile> old, ReadProfile());
  // A token is sent only to the endpoints for which it was saved.
  if (old && old->endpoints == profile.endpoints) {
    profile.login = old->login;
  } else if (old && !old->login.token.empty()) {
    PrintWarning(fmt::format("the endpoints have changed: run carillon --context {} login", name));
  }
  if (const std::string& certs = session->options.certs; !certs.empty()) {
    profile.login.certs = std::filesystem::absolute(certs);
  }
  RETURN_IF_ERROR(WriteProfile(profile));
  return session->out().Write(
      fmt::format("context {} is {}\n", name, fmt::join(profile.endpoints, ",")));
}

Outcome RunContextList(Session* session) {
  Table table({{"context"}, {"endpoints"}, {"certs"}, {"logged in"}});
  JsonWriter json;
  json.BeginArray();
  for (const std::string& name : ContextNames()) {
    RETURN_IF_ERROR(SelectContext(name));
    ASSIGN_OR_RETURN(const std::optional<Profile> profile, ReadProfile());
    if (!profile) continue;  // removed meanwhile
    const std::string endpoints = fmt::format("{}", fmt::join(profile->endpoints, ","));
    const bool has_token = !profile->login.token.empty();
    table.Add({name, endpoints, profile->login.certs, has_token ? "yes" : "no"});
    json.BeginObject().Field("name", name).Field("endpoint", endpoints);
    json.Field("certs", profile->login.certs).Key("logged_in").Bool(has_token).EndObject();
  }
  if (session->json()) return session->out().Write(json.EndArray().Take() + "\n");
  return session->out().Write(table.rows() == 0 ? "no contexts: see carillon context --help\n"
                                                : table.Render());
}

}  // namespace

void AddContext(CommandParser* parser, Session* session) {
  Command context = parser->root().AddVerb(kContextText);
  context.RequireVerb();
  Command list = context.AddVerb({"list", "", "List all contexts", "  carillon context list"});
  list.OnRun([=] { return RunContextList(session); });
  auto name = std::make_shared<std::string>();
  Command set = context.AddVerb({"set", "", "Save --endpoint and --certs under a name",
                                 "  carillon context set east --endpoint 10.0.0.1:7480"});
  set.Positional("NAME", name.get(), "name of the context");
  set.OnRun([=] { return RunContextSet(session, *name); });
}

}  // namespace carillon
