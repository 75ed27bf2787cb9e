#include "tools/carillon/command_line.h"

#include <csignal>
#include <cstdlib>

#include "base/process/process_tuning.h"
#include "tools/carillon/contexts.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/verbs/verbs.h"
#include "tools/load/time_argument.h"

namespace carillon {
namespace {

const VerbText kProgram = {
    .name = "carillon",
    .description = "The command line of Carillon, a distributed store for events in time.",
    .examples =
        "carillon status is ring status, and carillon query is sql.\n"
        "--since and --from, --until and --to, and status and show are synonyms.\n"
        "Times: epoch seconds, 2015-04-07T13:57:23Z, now, -90s, -5m, -2h, -1d.\n"
        "Exit codes: 0 done, 1 failed, 2 usage, 3 partial or degraded.\n"
        "carillon help COMMAND describes a command, with examples.",
};

void AddGeneralOptions(Command root, GeneralOptions* options, std::string* context) {
  root.ValueOrEnvironment("--endpoint", "CARILLON_ENDPOINT", &options->endpoint,
                          "HOST:PORT[,HOST:PORT...] of the nodes");
  root.ValueOrEnvironment(kContextFlag, kContextVariable, context,
                          "use the endpoints and the login of this context (carillon context)");
  root.Value("--bucket", &options->bucket, "bucket to work on", Names::kBuckets);
  root.Choice("--format", &options->format, {"table", "json"}, "for people or for programs");
  root.ValueOrEnvironment("--certs", "CARILLON_CERTS", &options->certs,
                          "use TLS, with the certificates in this directory (carillon certs)");
  root.ValueOrEnvironment(
      "--user", "CARILLON_USER", &options->user,
      "log in as this user; programs set CARILLON_TOKEN, CARILLON_TOKEN_FILE, or "
      "CARILLON_PASSWORD_FILE");
  root.Value("--timeout", &options->timeout, "seconds a call may take, retries included");
}

int Finish(Session* session, Outcome outcome) {
  const Status flushed = session->out().Flush();
  if (session->out().closed()) return static_cast<int>(ExitCode::kDone);
  if (outcome.status.ok() && !flushed.ok()) outcome = flushed;
  if (outcome.status.ok()) return static_cast<int>(outcome.code);
  if (outcome.code == ExitCode::kUsage) {
    PrintError(fmt::format("{} (see --help)", Message(outcome.status)));
  } else {
    PrintError(session->ExplainFailure(outcome.status));
  }
  return static_cast<int>(outcome.code);
}

}  // namespace

int RunCommandLine(const std::vector<std::string>& arguments,
                   void (*add_commands)(CommandParser*, Session*)) {
  ::setenv("GRPC_VERBOSITY", "NONE", 0);  // what went wrong is said once, by us
  TuneProcess();
  std::signal(SIGPIPE, SIG_IGN);  // Output sees EPIPE instead
  Table::SetScreenWidth(ScreenWidth(1));
  std::string context = ContextNamedBy(arguments);
  const Status selected = context.empty() ? OkStatus() : SelectContext(context);
  Session session;
  // A mistyped context must not lead to the default endpoint.
  if (!context.empty() && session.CheckOptions().ok() && !session.profile())
    session.options.endpoint.clear();
  CommandParser parser(kProgram);
  AddGeneralOptions(parser.root(), &session.options, &context);
  parser.SetVersion(kVersionText);
  add_commands(&parser, &session);
  const CommandParser::Parsed parsed = parser.Parse(JoinDashedValues(arguments));
  if (parsed.run == nullptr) return Finish(&session, parsed.outcome);
  if (!selected.ok()) return Finish(&session, UsageError(selected));
  if (!context.empty() && session.options.endpoint.empty()) {
    return Finish(&session,
                  UsageError(NotFound("no context '{}': see carillon context list", context)));
  }
  const Status usable = session.CheckOptions();
  return Finish(&session, usable.ok() ? parsed.run() : UsageError(usable));
}

}  // namespace carillon
