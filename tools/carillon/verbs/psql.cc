#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <memory>

#include <fmt/ranges.h>

#include "base/loopback.h"
#include "client/transport/security.h"
#include "net/login/token.h"
#include "tools/carillon/child_node.h"
#include "tools/carillon/verbs/verbs.h"

namespace carillon {
namespace {

struct PsqlOptions {
  std::string data;
  std::string http;
  std::string listen;
  std::string tls_certificate;
  std::string tls_key;
  bool owner = false;
  std::vector<std::string> arguments;
};

const VerbText kPsqlText = {
    .name = "psql",
    .group = kForReading,
    .description = "Query events in full SQL through a private PostgreSQL server",
    .examples =
        "Each event type is a table, and the table events has all types. \\d lists the tables.\n"
        "The server runs while it is in use. Arguments after -- are passed to PostgreSQL's\n"
        "psql.\n\n"
        "  carillon psql\n"
        "  carillon psql -- --csv -c \"SELECT page, count(*) FROM web\n"
        "    WHERE time > now() - interval '1 hour' GROUP BY page\"\n"
        "  carillon psql --listen 127.0.0.1:5433    for Grafana and others, until Ctrl-C\n"
        "  carillon psql --listen 0.0.0.0:5433 --tls-certificate tls.crt --tls-key tls.key\n"
        "                                           the service for all users of the cluster",
};

// Where nodes answer HTTP unless told otherwise: the port behind that of gRPC.
StatusOr<std::string> HttpOf(const std::string& endpoints) {
  ASSIGN_OR_RETURN(std::vector<std::string> nodes, ParseEndpoints(endpoints));
  for (std::string& node : nodes) {
    const std::size_t colon = node.rfind(':') + 1;
    unsigned port = 0;
    std::from_chars(node.data() + colon, node.data() + node.size(), port);
    node = fmt::format("{}{}", node.substr(0, colon), port + 1);
  }
  return fmt::format("{}", fmt::join(nodes, ","));
}

// One server for each ring and bucket. PostgreSQL does not run as root, and so not in /root.
std::string DefaultFolder(const std::string& nodes, const std::string& bucket) {
  const char* const data = std::getenv("XDG_DATA_HOME");
  const char* const home = std::getenv("HOME");
  std::string folder = ::geteuid() == 0  ? "/var/lib/carillon-psql"
                       : data != nullptr ? fmt::format("{}/carillon-psql", data)
                                         : fmt::format("{}/.local/share/carillon-psql",
                                                       home == nullptr ? "." : home);
  std::string name = nodes.substr(0, nodes.find(','));
  for (char& c : name) c = c == ':' ? '_' : c;
  return fmt::format("{}/{}_{}", folder, name, bucket);
}

// Beside this program: where it is built, and where packages install it.
std::string FindServer() {
  for (const char* const place : {"/../postgres", "/../share/carillon-postgresql"}) {
    const std::string server = ProgramDirectory() + place + "/private-server";
    std::error_code error;
    if (std::filesystem::exists(server, error)) return server;
  }
  return "";
}

void SetVariable(const char* name, const std::string& value) {
  (void)::setenv(name, value.c_str(), 1);  // fails only without memory
}

// The script gets the login that any other command would use.
Status PassLogin(const Session& session) {
  ASSIGN_OR_RETURN(const Login login, session.MakeLogin());
  RETURN_IF_ERROR(ClientSecurity::Open(login).status());
  SetVariable("CARILLON_PSQL_CERTS", login.certs);
  SetVariable("CARILLON_PSQL_USER", login.user);
  SetVariable("CARILLON_PSQL_SECRET",
              login.user.empty() ? TrimToken(login.token).value_or("") : login.password);
  SetVariable("CARILLON_PSQL_TOKEN_FILE", login.token_file);
  return OkStatus();
}

// The service passes its clients' logins on, so it gets only the authority of the nodes.
Status PassServiceFiles(const Session& session, const PsqlOptions& options) {
  ASSIGN_OR_RETURN(const Login login, session.MakeLogin());
  RETURN_IF_ERROR(ClientSecurity::Open({.certs = login.certs}).status());
  ASSIGN_OR_RETURN(const std::vector<std::string> nodes, ParseEndpoints(options.http));
  if (login.certs.empty() && !std::ranges::all_of(nodes, IsLoopback)) {
    return FailedPrecondition("passwords go to other machines only by TLS: give --certs");
  }
  for (const std::string& file : {options.tls_certificate, options.tls_key}) {
    if (::access(file.c_str(), R_OK) != 0) {
      return FailedPrecondition("cannot read {}: {}", file, std::strerror(errno));
    }
  }
  SetVariable("CARILLON_PSQL_CERTS", login.certs);
  SetVariable("CARILLON_PSQL_TLS_CERTIFICATE", options.tls_certificate);
  SetVariable("CARILLON_PSQL_TLS_KEY", options.tls_key);
  return OkStatus();
}

StatusOr<bool> IsService(const PsqlOptions& options) {
  if (options.tls_certificate.empty() && options.tls_key.empty()) return false;
  if (options.tls_certificate.empty() || options.tls_key.empty() || options.listen.empty()) {
    return InvalidArgument("the service needs --listen, --tls-certificate, and --tls-key");
  }
  if (options.owner || !options.arguments.empty()) {
    return InvalidArgument("the service takes neither --owner nor arguments for psql");
  }
  RETURN_IF_ERROR(ParseEndpoints(options.listen).status());
  return true;
}

// Becomes the script that starts the server and PostgreSQL's psql.
Outcome RunPsql(const Session& session, PsqlOptions options) {
  ASSIGN_OR_USAGE(const bool is_service, IsService(options));
  const std::string server = FindServer();
  if (server.empty()) {
    return FailedPrecondition(
        "the package carillon-postgresql is missing: sudo apt install "
        "./carillon-postgresql_*.deb, or build the target carillon_postgres");
  }
  if (options.http.empty()) {
    ASSIGN_OR_USAGE(options.http, HttpOf(session.options.endpoint));
  }
  const std::string& bucket = session.options.bucket;
  if (options.data.empty()) options.data = DefaultFolder(options.http, bucket);
  std::error_code error;
  options.data = std::filesystem::absolute(options.data, error).lexically_normal().string();
  RETURN_IF_ERROR(is_service ? PassServiceFiles(session, options) : PassLogin(session));
  SetVariable("CARILLON_PSQL_FOLDER", options.data);
  SetVariable("CARILLON_PSQL_NODES", options.http);
  SetVariable("CARILLON_PSQL_BUCKET", bucket);
  SetVariable("CARILLON_PSQL_ROLE", options.owner ? "postgres" : "reader");
  SetVariable("CARILLON_PSQL_LISTEN", options.listen);
  std::vector<std::string> arguments = {server, is_service ? "serve" : "run"};
  arguments.insert(arguments.end(), options.arguments.begin(), options.arguments.end());
  std::vector<char*> pointers;
  for (std::string& argument : arguments) pointers.push_back(argument.data());
  pointers.push_back(nullptr);
  ::execv(server.c_str(), pointers.data());
  return Unavailable("cannot run {}: {}", server, std::strerror(errno));
}

}  // namespace

void AddPsql(CommandParser* parser, Session* session) {
  auto options = std::make_shared<PsqlOptions>();
  Command verb = parser->root().AddVerb(kPsqlText);
  verb.OptionalPositionals("ARGUMENT", &options->arguments,
                           "arguments for PostgreSQL's psql, after --");
  verb.Value("--listen", &options->listen,
             "HOST:PORT on which to accept other clients; prints their password");
  verb.Value("--tls-certificate", &options->tls_certificate,
             "with --listen: clients connect by TLS, and log in as users of the cluster");
  verb.Value("--tls-key", &options->tls_key, "the file with the key of that certificate");
  verb.Flag("--owner", &options->owner,
            "connect as the owner, who may change tables and create views");
  verb.Value("--http", &options->http,
             "HOST:PORT,... of the nodes' HTTP API (the port of --endpoint plus 1)");
  verb.Value("--data", &options->data,
             "the server's directory (one per cluster, in your home directory)");
  verb.OnRun([=] { return RunPsql(*session, *options); });
}

}  // namespace carillon
