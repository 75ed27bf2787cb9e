#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/carillon/output/command_node.h"

// What people type that is not there, and what they probably meant. Pure.
namespace carillon {

// Returns `arguments` with the common spellings of commands and flags replaced by those of `root`:
// "--since" by "--from", "status" by "ring status". It replaces only words that would be errors.
std::vector<std::string> WithOwnSpellings(const CommandNode& root,
                                          std::vector<std::string> arguments);

// What is wrong with the first word of `arguments` that `root` has no place for, or with what is
// missing at their end, and what to type instead: other programs' words ("ls" for "list"), the
// beginning of a word, and spelling mistakes are known. nullopt: every word has its place; values
// are not looked at.
std::optional<std::string> AdviseOnTyping(const CommandNode& root,
                                          const std::vector<std::string>& arguments);

}  // namespace carillon
