#include "tools/carillon/command.h"

#include <algorithm>
#include <cstdio>
#include <map>

#include <CLI/CLI.hpp>

#include "base/text/byte_size.h"
#include "base/time/duration_text.h"
#include "tools/carillon/output/typing_advice.h"

namespace carillon {

struct Command::Shared {
  // What CLI11 does not keep of an option.
  struct Values {
    std::vector<std::string> choices;
    Names names = Names::kOther;
  };
  Run selected;
  std::map<const CLI::Option*, Values> values;
};

namespace {

using ValuesOf = std::map<const CLI::Option*, Command::Shared::Values>;

constexpr std::size_t kHelpColumn = 26;

std::string OneLine(std::string text) {
  std::replace(text.begin(), text.end(), '\n', ' ');
  return text;
}

bool IsForFiles(const CLI::Option& option) {
  return option.get_positional() && option.get_name(true).find("FILE") != std::string::npos;
}

CommandNode DescribeApp(const CLI::App& app, const ValuesOf& values) {
  CommandNode node;
  node.name = app.get_name();
  node.description = OneLine(app.get_description());
  node.needs_command = app.get_require_subcommand_min() > 0;
  for (const CLI::Option* option : app.get_options()) {
    if (IsForFiles(*option)) node.takes_files = true;
    const auto known = values.find(option);
    const Names names = known == values.end() ? Names::kOther : known->second.names;
    if (option->get_positional()) {
      node.arguments.push_back({.name = option->get_name(true),
                                .description = OneLine(option->get_description()),
                                .required = option->get_required(),
                                .repeats = option->get_expected_max() > 1,
                                .values = names});
      continue;
    }
    CommandNode::Option described;
    for (const std::string& name : option->get_snames()) described.names.push_back("-" + name);
    for (const std::string& name : option->get_lnames()) described.names.push_back("--" + name);
    described.takes_value = option->get_expected_max() > 0;
    described.description = OneLine(option->get_description());
    described.values = names;
    if (known != values.end()) described.choices = known->second.choices;
    node.options.push_back(std::move(described));
  }
  for (const CLI::App* command : app.get_subcommands(nullptr)) {
    node.commands.push_back(DescribeApp(*command, values));
  }
  return node;
}

// Has CLI11 read the number that a text such as "100k" stands for.
void ReadAs(CLI::Option* option, std::function<StatusOr<std::uint64_t>(std::string_view)> parse) {
  option->transform(CLI::Validator(
      [parse = std::move(parse)](std::string& text) {
        const StatusOr<std::uint64_t> number = parse(text);
        if (!number.ok()) return std::string(Message(number.status()));
        text = std::to_string(*number);
        return std::string();
      },
      ""));
}

template <typename T>
CLI::Option* AddValue(CLI::App* app, const std::string& names, T* to, const std::string& help) {
  // With fallthrough, CLI11 2.7 refuses an argument whose name the parent has too, such as DEST.
  const bool falls_through = app->get_fallthrough();
  CLI::Option* const option = app->fallthrough(false)->add_option(names, *to, help);
  app->fallthrough(falls_through);
  return option->type_name(std::is_arithmetic_v<T> ? "N" : "TEXT");
}

}  // namespace

Command Command::AddVerb(const VerbText& text) {
  CLI::App* verb = app_->add_subcommand(text.name, text.description);
  if (!text.group.empty()) verb->group(text.group);
  verb->footer(text.examples);
  verb->fallthrough();  // the general options may stand behind the verb
  return Command(verb, shared_);
}

void Command::RequireVerb() {
  app_->require_subcommand(1);
}

void Command::Value(const std::string& names, std::string* to, const std::string& help,
                    Names values) {
  CLI::Option* option = AddValue(app_, names, to, help);
  shared_->values[option].names = values;
  if (!to->empty()) option->capture_default_str();
}

void Command::Value(const std::string& names, std::optional<std::string>* to,
                    const std::string& help) {
  AddValue(app_, names, to, help);
}

void Command::Value(const std::string& names, std::uint64_t* to, const std::string& help) {
  AddValue(app_, names, to, help)->capture_default_str();
}

void Command::Value(const std::string& names, std::optional<std::uint64_t>* to,
                    const std::string& help) {
  AddValue(app_, names, to, help)->type_name("N");
}

void Command::Size(const std::string& names, std::uint64_t* to, const std::string& help) {
  CLI::Option* option = AddValue(app_, names, to, help);
  option->capture_default_str();
  ReadAs(option, ParseByteSize);
}

void Command::Size(const std::string& names, std::optional<std::uint64_t>* to,
                   const std::string& help) {
  CLI::Option* option = AddValue(app_, names, to, help);
  option->type_name("N");
  ReadAs(option, ParseByteSize);
}

void Command::TimeSpan(const std::string& names, std::uint64_t* to, const std::string& help,
                       std::chrono::seconds unit) {
  ReadAs(AddValue(app_, names, to, help)->capture_default_str(),
         [unit](std::string_view text) { return ParseDurationIn(text, unit); });
}

void Command::Values(const std::string& names, std::vector<std::string>* to,
                     const std::string& help) {
  AddValue(app_, names, to, help)->allow_extra_args(false);
}

void Command::Flag(const std::string& names, bool* to, const std::string& help) {
  app_->add_flag(names, *to, help);
}

void Command::Choice(const std::string& names, std::string* to,
                     const std::vector<std::string>& choices, const std::string& help) {
  CLI::Option* option = app_->add_option(names, *to, help);
  option->check(CLI::IsMember(choices))->capture_default_str();
  shared_->values[option].choices = choices;
}

void Command::Positional(const std::string& name, std::string* to, const std::string& help,
                         Names values) {
  shared_->values[AddValue(app_, name, to, help)->required()].names = values;
}

void Command::OptionalPositional(const std::string& name, std::string* to, const std::string& help,
                                 Names values) {
  shared_->values[AddValue(app_, name, to, help)].names = values;
}

void Command::Positionals(const std::string& name, std::vector<std::string>* to,
                          const std::string& help) {
  AddValue(app_, name, to, help)->required();
}

void Command::OptionalPositionals(const std::string& name, std::vector<std::string>* to,
                                  const std::string& help) {
  AddValue(app_, name, to, help);
}

void Command::ValueOrEnvironment(const std::string& names, const std::string& variable,
                                 std::string* to, const std::string& help) {
  AddValue(app_, names, to, help)->envname(variable)->capture_default_str();
}

void Command::OnRun(Run run) {
  // Verbs below are called first: theirs counts.
  app_->callback([shared = shared_, run = std::move(run)] {
    if (!shared->selected) shared->selected = run;
  });
}

CommandParser::CommandParser(const VerbText& text)
    : app_(std::make_unique<CLI::App>(text.description, text.name)),
      shared_(std::make_unique<Command::Shared>()) {
  app_->footer(text.examples);
  app_->get_formatter()->column_width(kHelpColumn);
  app_->get_formatter()->label("SUBCOMMAND", "COMMAND");
}

CommandParser::~CommandParser() = default;

Command CommandParser::root() {
  return Command(app_.get(), shared_.get());
}

void CommandParser::SetVersion(const std::string& text) {
  app_->set_version_flag("-V,--version", text, "Print the version and exit");
}

bool CommandParser::IsGiven(const std::string& name) const {
  const CLI::Option* const option = app_->get_option_no_throw(name);
  return option != nullptr && option->count() > 0;
}

bool CommandParser::IsChosen(const std::string& verb) const {
  return std::ranges::any_of(app_->get_subcommands(),
                             [&](const CLI::App* chosen) { return chosen->get_name() == verb; });
}

CommandNode CommandParser::Describe() const {
  return DescribeApp(*app_, shared_->values);
}

CommandParser::Parsed CommandParser::Parse(std::vector<std::string> arguments) {
  const CommandNode root = Describe();
  const auto verb =
      arguments.begin() + static_cast<std::ptrdiff_t>(PlaceOfCommand(root, arguments));
  if (verb != arguments.end() && *verb == kHelpVerb) {  // `help read` is `read --help`
    std::rotate(verb, verb + 1, arguments.end());
    arguments.back() = "--help";
  }
  arguments = WithOwnSpellings(root, std::move(arguments));
  shared_->selected = nullptr;
  arguments_ = arguments;
  std::vector<std::string> reversed(arguments.rbegin(), arguments.rend());  // as CLI11 takes them
  try {
    app_->parse(std::move(reversed));
  } catch (const CLI::CallForVersion& version) {
    std::printf("%s\n", version.what());
    return {nullptr, ExitCode::kDone};
  } catch (const CLI::Success&) {
    if (!app_->remaining(true).empty()) {  // help on a verb that there is not
      const std::optional<std::string> advice = AdviseOnTyping(Describe(), arguments);
      if (advice) return {nullptr, UsageError(InvalidArgument("{}", *advice))};
    }
    std::fputs(app_->help().c_str(), stdout);
    return {nullptr, ExitCode::kDone};
  } catch (const CLI::Error& error) {
    const std::optional<std::string> advice = AdviseOnTyping(Describe(), arguments);
    return {nullptr, UsageError(InvalidArgument("{}", advice ? *advice : OneLine(error.what())))};
  }
  if (shared_->selected == nullptr) {
    std::fputs(app_->help().c_str(), stderr);
    return {nullptr, ExitCode::kUsage};
  }
  return {shared_->selected, ExitCode::kDone};
}

}  // namespace carillon
