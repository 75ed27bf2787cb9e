#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/process/quick_build.h"
#include "tools/bench/benches.h"
#include "tools/carillon/command_line.h"

namespace carillon {
namespace {

void AddBenchmarks(CommandParser* parser, Session* session, std::string_view /*first*/) {
  AddBenchCommands(parser, [session](const BenchRequest& request) {
    if (const auto notice = QuickBuildNotice()) PrintWarning(*notice);
    return std::visit([session](const auto& options) { return RunBench(session, options); },
                      request);
  });
}

}  // namespace
}  // namespace carillon

// `carillon-bench put` is the same as `carillon bench put`.
int main(int argc, char** argv) {
  std::vector<std::string> arguments(argv + 1, argv + argc);
  if (std::string_view(argv[0]) != carillon::kBenchCaller)
    arguments.insert(arguments.begin(), "bench");
  return carillon::RunCommandLine(arguments, carillon::AddBenchmarks);
}
