#include "tools/carillon/output/typing_advice.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text/spelling.h"

namespace carillon {
namespace {

// Spellings that are accepted where only the second one exists.
constexpr std::pair<std::string_view, std::string_view> kSynonyms[] = {
    {"--since", "--from"}, {"--from", "--since"}, {"--until", "--to"},
    {"status", "show"},    {"show", "status"},    {"query", "sql"},
};

// What other programs call it.
constexpr std::pair<std::string_view, std::string_view> kOtherWords[] = {
    {"ls", "list"},
    {"rm", "remove"},
    {"del", "remove"},
    {"delete", "remove"},
    {"add", "create"},
    {"add", "join"},
    {"send", "load"},
    {"--form", "--from"},
    {"new", "create"},
    {"make", "create"},
    {"get", "show"},
    {"info", "show"},
    {"describe", "show"},
    {"edit", "set"},
    {"update", "set"},
    {"cat", "read"},
    {"follow", "tail"},
    {"import", "load"},
    {"nodes", "members"},
    {"--start", "--from"},
    {"--begin", "--from"},
    {"--end", "--to"},
    {"--count", "--limit"},
    {"--max", "--limit"},
    {"--server", "--endpoint"},
    {"--host", "--endpoint"},
    {"--address", "--endpoint"},
    {"--output", "--format"},
    {"--json", "--format"},
    {"--replicas", "--n-val"},
};

// Guesses that need more than another word, with what has been typed before them.
constexpr std::pair<std::string_view, std::string_view> kGuesses[] = {
    {"search", "read --from -1h --grep TEXT"},
    {"grep", "read --from -1h --grep TEXT"},
    {"logs", "read --newest 20, or tail"},
    {"show", "types, or bucket list"},
    {"tables", "types, or bucket list"},
    {"nodes", "ring status"},
    {"manifest", "get EPOCH-DC"},
    {"stats", "top"},
    {"traffic", "top"},
    {"metrics", "top, or GET /metrics on a node's HTTP port"},
    {"tail -f", "tail alone, which always follows"},
    {"tail --follow", "tail alone, which always follows"},
    {"tail -n", "read --newest N"},
};

bool Has(const std::vector<std::string>& words, std::string_view word) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

std::vector<std::string> VerbsOf(const CommandNode& node) {
  std::vector<std::string> names;
  for (const CommandNode& command : node.commands) names.push_back(command.name);
  return names;
}

void AppendFlags(const CommandNode& node, std::vector<std::string>* names) {
  for (const CommandNode::Option& option : node.options) {
    names->insert(names->end(), option.names.begin(), option.names.end());
  }
}

const CommandNode* FindVerb(const CommandNode& node, std::string_view name) {
  const auto found = std::find_if(node.commands.begin(), node.commands.end(),
                                  [&](const CommandNode& command) { return command.name == name; });
  return found == node.commands.end() ? nullptr : &*found;
}

// The one of `known` that has another name elsewhere, or of which `typed` is the beginning.
std::optional<std::string> OtherWord(std::string_view typed,
                                     const std::vector<std::string>& known) {
  for (const auto& [other, word] : kOtherWords) {
    if (typed == other && Has(known, word)) return std::string(word);
  }
  if (typed.find_first_not_of('-') == std::string_view::npos) return std::nullopt;
  const auto begins = [&](const std::string& word) { return word.starts_with(typed); };
  const auto found = std::find_if(known.begin(), known.end(), begins);
  return found == known.end() ? std::nullopt : std::optional(*found);
}

std::string Ask(const std::optional<std::string>& meant) {
  return meant ? fmt::format(": did you mean {}?", *meant) : std::string();
}

// The verbs typed so far, and the flags that may stand behind them.
class CommandWalk {
 public:
  explicit CommandWalk(const CommandNode& root) : path_{&root} {}

  const CommandNode& node() const { return *path_.back(); }
  const std::string& typed() const { return typed_; }

  void Enter(const CommandNode& verb) {
    path_.push_back(&verb);
    typed_ += (typed_.empty() ? "" : " ") + verb.name;
  }

  const CommandNode::Option* FindFlag(std::string_view name) const {
    for (const CommandNode* node : path_) {
      for (const CommandNode::Option& option : node->options) {
        if (Has(option.names, name)) return &option;
      }
    }
    return nullptr;
  }

  std::string AdviseOnVerb(std::string_view word) const {
    const std::vector<std::string> verbs = VerbsOf(node());
    std::optional<std::string> meant = MeaningOfGuess(word);
    if (!meant) meant = OtherWord(word, verbs);
    if (!meant) meant = AsVerbBelow(word);
    if (!meant) meant = NearestSpelling(word, verbs);
    const std::string why = fmt::format("{} command '{}'", HasNo(), word);
    constexpr std::size_t kFew = 16;
    if (verbs.size() > kFew) return why + Ask(meant);
    return fmt::format("{}{} Commands: {}", why, meant ? Ask(meant) : ".", fmt::join(verbs, ", "));
  }

  // `behind`: the words behind it.
  std::string AdviseOnFlag(std::string_view flag, const std::vector<std::string>& behind) const {
    for (const std::string& word : behind) {
      const CommandNode* verb = FindVerb(node(), word);
      std::vector<std::string> flags;
      if (verb != nullptr) AppendFlags(*verb, &flags);
      if (Has(flags, flag)) {
        return fmt::format("{} flag {}: put it after the command, as in {} {}", HasNo(), flag, word,
                           flag);
      }
    }
    std::vector<std::string> flags;
    for (const CommandNode* node : path_) AppendFlags(*node, &flags);
    std::optional<std::string> other = MeaningOfGuess(flag);
    if (!other) other = OtherWord(flag, flags);
    return fmt::format("{} flag {}{}", HasNo(), flag,
                       Ask(other ? other : NearestSpelling(flag, flags)));
  }

 private:
  std::string HasNo() const { return typed_.empty() ? "no" : typed_ + " has no"; }

  std::optional<std::string> MeaningOfGuess(std::string_view word) const {
    const std::string whole = fmt::format("{}{}{}", typed_, typed_.empty() ? "" : " ", word);
    for (const auto& [guess, meant] : kGuesses) {
      if (whole == guess) return std::string(meant);
    }
    return std::nullopt;
  }

  // "ring status" of "status".
  std::optional<std::string> AsVerbBelow(std::string_view word) const {
    std::vector<std::string> found;
    for (const CommandNode& verb : node().commands) {
      if (FindVerb(verb, word) != nullptr) found.push_back(fmt::format("{} {}", verb.name, word));
    }
    if (found.empty()) return std::nullopt;
    return fmt::format("{}", fmt::join(found, " or "));
  }

  std::vector<const CommandNode*> path_;
  std::string typed_;
};

// Of "--from=-5m" and "-n5" the flag.
std::string_view FlagOf(std::string_view word) {
  return word.starts_with("--") ? word.substr(0, word.find('=')) : word.substr(0, 2);
}

// `word` itself if it has no synonym.
std::string_view SynonymOf(std::string_view word) {
  for (const auto& [typed, own] : kSynonyms) {
    if (word == typed) return own;
  }
  return word;
}

std::optional<std::string> AdviseOnWhatIsMissing(const CommandWalk& walk, std::size_t given) {
  const CommandNode& node = walk.node();
  if (node.needs_command) {
    return fmt::format("{} needs a command: {}", walk.typed(), fmt::join(VerbsOf(node), ", "));
  }
  if (given >= node.arguments.size() || !node.arguments[given].required) return std::nullopt;
  const CommandNode::Argument& missing = node.arguments[given];
  return fmt::format("{} needs {}: {}", walk.typed(), missing.name, missing.description);
}

}  // namespace

std::vector<std::string> WithOwnSpellings(const CommandNode& root,
                                          std::vector<std::string> arguments) {
  CommandWalk walk(root);
  for (std::size_t i = 0; i < arguments.size() && arguments[i] != "--"; ++i) {
    const std::string word = arguments[i];
    if (word.size() > 1 && word.starts_with('-')) {
      const std::string_view flag = FlagOf(word);
      const CommandNode::Option* option = walk.FindFlag(flag);
      if (option == nullptr) {
        option = walk.FindFlag(SynonymOf(flag));
        if (option == nullptr) break;
        arguments[i].replace(0, flag.size(), SynonymOf(flag));
      }
      if (option->takes_value && flag == word) ++i;
      continue;
    }
    const CommandNode* verb = FindVerb(walk.node(), word);
    if (verb == nullptr && walk.node().arguments.empty()) {
      const bool is_ring_status = &walk.node() == &root && word == "status";
      verb = FindVerb(walk.node(), is_ring_status ? "ring" : SynonymOf(word));
      if (verb == nullptr) break;
      arguments[i] = verb->name;
      if (is_ring_status) {
        arguments.insert(arguments.begin() + static_cast<std::ptrdiff_t>(i) + 1, word);
      }
    }
    if (verb != nullptr) walk.Enter(*verb);
  }
  return arguments;
}

std::size_t PlaceOfCommand(const CommandNode& root, const std::vector<std::string>& arguments) {
  const CommandWalk walk(root);
  std::size_t place = 0;
  while (place < arguments.size() && arguments[place].starts_with('-')) {
    const std::string_view flag = FlagOf(arguments[place]);
    const CommandNode::Option* option = walk.FindFlag(flag);
    if (option == nullptr) return arguments.size();
    place += option->takes_value && flag == arguments[place] ? 2 : 1;
  }
  return std::min(place, arguments.size());
}

std::optional<std::string> AdviseOnTyping(const CommandNode& root,
                                          const std::vector<std::string>& arguments) {
  CommandWalk walk(root);
  std::size_t given = 0;  // arguments of the last verb
  bool flags_end = false;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string_view word = arguments[i];
    if (word == "--" && !flags_end) {
      flags_end = true;
    } else if (!flags_end && word.size() > 1 && word.starts_with('-')) {
      const std::string_view flag = FlagOf(word);
      const CommandNode::Option* option = walk.FindFlag(flag);
      if (option == nullptr) {
        return walk.AdviseOnFlag(
            flag, {arguments.begin() + static_cast<std::ptrdiff_t>(i) + 1, arguments.end()});
      }
      if (option->takes_value && flag == word) ++i;
    } else if (const CommandNode* verb = FindVerb(walk.node(), word)) {
      walk.Enter(*verb);
      given = 0;
    } else if (!walk.node().commands.empty()) {
      return walk.AdviseOnVerb(word);
    } else {
      const auto& places = walk.node().arguments;
      const bool has_place = given < places.size() || (!places.empty() && places.back().repeats);
      if (!has_place) return fmt::format("{}: unexpected argument '{}'", walk.typed(), word);
      ++given;
    }
  }
  return AdviseOnWhatIsMissing(walk, given);
}

}  // namespace carillon
