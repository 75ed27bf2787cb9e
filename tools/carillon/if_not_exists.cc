#include "tools/carillon/if_not_exists.h"

#include <memory>

#include "tools/carillon/session.h"

namespace carillon {
namespace {

Outcome AcceptExisting(Outcome outcome) {
  if (outcome.status.code() != StatusCode::kAlreadyExists) return outcome;
  PrintError(fmt::format("nothing was changed: {}", Message(outcome.status)));
  return ExitCode::kDone;
}

Outcome CreateIfAbsent(const Command::Run& create, const CheckAbsent& check_absent) {
  if (!check_absent) return AcceptExisting(create());
  if (const Status absent = check_absent(); !absent.ok()) return AcceptExisting(absent);
  Outcome outcome = create();
  if (outcome.status.code() != StatusCode::kAlreadyExists) return outcome;
  const Status absent = check_absent();  // another program may have created the object meanwhile
  return absent.ok() ? outcome : AcceptExisting(absent);
}

}  // namespace

void OnCreate(Command* command, Command::Run create, CheckAbsent check_absent) {
  auto is_given = std::make_shared<bool>(false);
  command->Flag("--if-not-exists", is_given.get(),
                "if the object to create already exists, change nothing and exit with 0");
  command->OnRun([is_given, create = std::move(create), check_absent = std::move(check_absent)] {
    return *is_given ? CreateIfAbsent(create, check_absent) : create();
  });
}

}  // namespace carillon
