#pragma once

#include <string>
#include <vector>

namespace carillon {

// The kind of names that a flag or an argument takes. `carillon names` lists them.
enum class Names { kOther, kBuckets, kMembers, kTenants, kTypes };

// Returns the argument of `carillon names` that lists these names; "" for kOther.
constexpr const char* ToString(Names names) {
  switch (names) {
    case Names::kBuckets:
      return "buckets";
    case Names::kMembers:
      return "members";
    case Names::kTenants:
      return "tenants";
    case Names::kTypes:
      return "types";
    case Names::kOther:
      break;
  }
  return "";
}

// A command with its options, arguments, and subcommands, as the parser defines it.
struct CommandNode {
  struct Option {
    std::vector<std::string> names;  // "--from", "-h"
    bool takes_value = false;
    std::string description;
    std::vector<std::string> choices = {};  // the values it takes; empty: any
    Names values = Names::kOther;
  };
  struct Argument {
    std::string name;  // "FILE"
    std::string description;
    bool required = false;
    bool repeats = false;
    Names values = Names::kOther;
  };
  std::string name;
  std::string description;
  std::vector<Option> options;
  std::vector<Argument> arguments;
  std::vector<CommandNode> commands;
  bool needs_command = false;  // nothing happens without one of `commands`
  bool takes_files = false;
};

}  // namespace carillon
