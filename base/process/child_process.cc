#include "base/process/child_process.h"

#include <spawn.h>
#include <unistd.h>

#include <csignal>
#include <system_error>

namespace carillon {

StatusOr<pid_t> StartChild(std::vector<std::string> arguments, const ChildOptions& options) {
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  if (options.input >= 0) ::posix_spawn_file_actions_adddup2(&files, options.input, STDIN_FILENO);
  ::posix_spawn_file_actions_adddup2(&files, options.output, STDOUT_FILENO);
  if (options.errors >= 0)
    ::posix_spawn_file_actions_adddup2(&files, options.errors, STDERR_FILENO);
  ::posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  posix_spawnattr_t attributes;
  ::posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  ::posix_spawnattr_setsigmask(&attributes, &signals);
  sigaddset(&signals, SIGPIPE);
  ::posix_spawnattr_setsigdefault(&attributes, &signals);
  ::posix_spawnattr_setflags(
      &attributes, static_cast<short>(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF |
                                      (options.has_own_group ? POSIX_SPAWN_SETPGROUP : 0)));
  std::vector<char*> words;
  for (std::string& argument : arguments) words.push_back(argument.data());
  words.push_back(nullptr);
  pid_t child = 0;
  const int error =
      ::posix_spawnp(&child, arguments.front().c_str(), &files, &attributes, words.data(), environ);
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&files);
  if (error != 0)
    return Unavailable("cannot start the child process: {}",
                       std::generic_category().message(error));
  // Under qemu, posix_spawnp returns before the child has run, so its group could miss a signal.
  if (options.has_own_group) (void)::setpgid(child, child);  // fails once the child has done it
  return child;
}

}  // namespace carillon
