#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/carillon/output/command_node.h"

// Corrections and suggestions for mistyped commands and flags. Pure.
namespace carillon {

// Returns `arguments` with common alternative names of commands and flags replaced by the real
// names in the command tree `root`: "--since" by "--from", "status" by "ring status". It replaces
// only words that would otherwise be errors.
std::vector<std::string> WithOwnSpellings(const CommandNode& root,
                                          std::vector<std::string> arguments);

// The index of the first word after the global flags and their values. The size of `arguments` if
// there is no such word, or if a flag before it is unknown.
std::size_t PlaceOfCommand(const CommandNode& root, const std::vector<std::string>& arguments);

// Explains the first word of `arguments` that `root` does not accept, or what is missing at the
// end, and suggests what to type. It recognizes other programs' words ("ls" for "list"), prefixes,
// and misspellings. nullopt: every word is accepted; values are not checked.
std::optional<std::string> AdviseOnTyping(const CommandNode& root,
                                          const std::vector<std::string>& arguments);

}  // namespace carillon
