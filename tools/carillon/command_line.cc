#include "tools/carillon/command_line.h"

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdlib>

#include "base/process/process_tuning.h"
#include "tools/carillon/contexts.h"
#include "tools/carillon/output/table.h"
#include "tools/carillon/output/typing_advice.h"
#include "tools/carillon/verbs/verbs.h"
#include "tools/load/time_argument.h"

namespace carillon {
namespace {

const VerbText kProgram = {
    .name = "carillon",
    .description =
        "The command line of Carillon, a distributed store for events in time.\n\n"
        "    carillon status     # is the cluster well?\n"
        "    echo '{\"type\":\"signup\",\"plan\":\"pro\"}' | carillon load - --time now\n"
        "    carillon types      # which events and fields are there?\n"
        "    carillon read --from -1h --grep pro\n"
        "    carillon tail --where \"_level = 'error'\"\n"
        "    carillon sql \"SELECT type, count(*) FROM events WHERE time > '-1h' GROUP BY 1\"\n",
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
  root.Choice("--format", &options->format, {"table", "json"}, "output format");
  root.ValueOrEnvironment("--certs", "CARILLON_CERTS", &options->certs,
                          "use TLS, with the certificates in this directory (carillon certs)");
  root.ValueOrEnvironment(
      "--user", "CARILLON_USER", &options->user,
      "log in as this user; programs set CARILLON_TOKEN, CARILLON_TOKEN_FILE, or "
      "CARILLON_PASSWORD_FILE");
  root.Value("--timeout", &options->timeout, "seconds a call may take, retries included");
}

// `parser` has only the general options.
std::string_view FirstCommandOf(const CommandParser& parser,
                                const std::vector<std::string>& words) {
  if (words.size() == 1 && words[0] == "--version") return "version";
  const std::size_t place = PlaceOfCommand(parser.Describe(), words);
  return place < words.size() ? words[place] : std::string_view();
}

// What an unset variable leaves of `--context "$CLUSTER"` must not select the default.
Status CheckTargetsAreNamed(const CommandParser& parser,
                            const std::vector<std::string>& arguments) {
  constexpr auto kTargets = std::to_array<std::string_view>(
      {kContextFlag, "--endpoint", "--bucket", "--into", "--backup", "--data", "--dir"});
  for (std::size_t i = 0; i < arguments.size() && arguments[i] != "--"; ++i) {
    std::string_view flag = arguments[i];
    const bool is_joined = flag.ends_with('=');
    if (is_joined) flag.remove_suffix(1);
    const bool is_empty = is_joined || (i + 1 < arguments.size() && arguments[i + 1].empty());
    if (!is_empty) continue;
    if (std::ranges::count(kTargets, flag) > 0) return InvalidArgument("{} is empty", flag);
    if (flag == "--http" && parser.IsChosen("psql")) {
      PrintWarning("--http is empty, so the HTTP address follows from the endpoint");
    }
  }
  return OkStatus();
}

// An empty variable is also the usual way to clear one, so it is not refused.
void WarnOfEmptyVariables(const CommandParser& parser, const Session& session) {
  if (parser.IsGiven("--endpoint") || parser.IsGiven(kContextFlag)) return;
  for (const char* variable : {kContextVariable, "CARILLON_ENDPOINT"}) {
    const char* const value = std::getenv(variable);
    if (value == nullptr || *value != '\0') continue;
    PrintWarning(
        fmt::format("{} is empty, so the cluster is {}", variable, session.options.endpoint));
  }
}

// These commands print stored bytes, which a pipe or a file must get unchanged.
bool PrintsData(const CommandParser& parser) {
  return std::ranges::any_of(std::array{"read", "tail", "consume", "get", "sql"},
                             [&](const char* verb) { return parser.IsChosen(verb); });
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
                   void (*add_commands)(CommandParser*, Session*, std::string_view)) {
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
  const std::vector<std::string> words = JoinDashedValues(arguments);
  add_commands(&parser, &session, FirstCommandOf(parser, words));
  const CommandParser::Parsed parsed = parser.Parse(words);
  const Status named = CheckTargetsAreNamed(parser, arguments);
  if (!named.ok()) return Finish(&session, UsageError(named));
  if (parsed.run == nullptr) return Finish(&session, parsed.outcome);
  if (!selected.ok()) return Finish(&session, UsageError(selected));
  if (!context.empty() && session.options.endpoint.empty()) {
    return Finish(&session,
                  UsageError(NotFound("no context '{}': see carillon context list", context)));
  }
  if (IsTerminal(1) || !PrintsData(parser)) session.out().StartEscaping();
  const Status usable = session.CheckOptions();
  if (usable.ok()) WarnOfEmptyVariables(parser, session);
  return Finish(&session, usable.ok() ? parsed.run() : UsageError(usable));
}

}  // namespace carillon
