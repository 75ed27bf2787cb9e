#include <algorithm>
#include <array>
#include <ranges>
#include <string_view>
#include <utility>

#include "tools/carillon/command_line.h"
#include "tools/carillon/verbs/verbs.h"

namespace carillon {
namespace {

// Adds only the verb `first` if there is one of that name, because the options of all verbs would
// take a third of the time of a start. Otherwise adds all, for the help and for advice on typos.
void AddVerbs(CommandParser* parser, Session* session, std::string_view first) {
  using Add = void (*)(CommandParser*, Session*);
#define CARILLON_ROW_OF_VERB(name, Function) {name, Function},
  constexpr auto kVerbs =
      std::to_array<std::pair<std::string_view, Add>>({CARILLON_VERBS(CARILLON_ROW_OF_VERB)});
#undef CARILLON_ROW_OF_VERB
  const bool is_known = !first.empty() && std::ranges::contains(kVerbs | std::views::keys, first);
  for (const auto& [name, add] : kVerbs) {
    if (!is_known || name == first) add(parser, session);
  }
}

}  // namespace
}  // namespace carillon

int main(int argc, char** argv) {
  return carillon::RunCommandLine({argv + 1, argv + argc}, carillon::AddVerbs);
}
