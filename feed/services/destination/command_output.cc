#include "feed/services/destination/command_output.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <system_error>
#include <thread>

namespace carillon {
namespace {

constexpr auto kPollEvery = std::chrono::milliseconds(10);

// Servers block and ignore signals, and hold sockets and locks. The command inherits none of that.
StatusOr<pid_t> StartShell(std::string command, int output, bool has_own_group) {
  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  ::posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  posix_spawnattr_t attributes;
  ::posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  ::posix_spawnattr_setsigmask(&attributes, &signals);
  sigaddset(&signals, SIGPIPE);
  ::posix_spawnattr_setsigdefault(&attributes, &signals);
  ::posix_spawnattr_setflags(&attributes,
                             static_cast<short>(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF |
                                                (has_own_group ? POSIX_SPAWN_SETPGROUP : 0)));
  std::string shell = "sh";
  std::string flag = "-c";
  const std::array<char*, 4> arguments = {shell.data(), flag.data(), command.data(), nullptr};
  pid_t child = 0;
  const int error =
      ::posix_spawn(&child, "/bin/sh", &files, &attributes, arguments.data(), environ);
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&files);
  if (error != 0) return Unavailable("cannot start: {}", std::generic_category().message(error));
  return child;
}

// Appends what has arrived, and stops soon after `max_bytes`.
void ReadAvailable(int input, std::size_t max_bytes, std::string* output) {
  std::array<char, 4096> piece{};
  pollfd wanted{.fd = input, .events = POLLIN, .revents = 0};
  while (output->size() <= max_bytes && ::poll(&wanted, 1, 0) > 0) {
    const ssize_t size = ::read(input, piece.data(), piece.size());
    if (size <= 0) return;
    output->append(piece.data(), static_cast<std::size_t>(size));
  }
}

Status CheckLimits(const CommandLimits& limits, Instant began, const std::string& output) {
  if (output.size() > limits.max_bytes) {
    return Unavailable("printed more than {} bytes", limits.max_bytes);
  }
  if (limits.is_stopping != nullptr && *limits.is_stopping) return Unavailable("was stopped");
  if (SystemClock().Now() - began < limits.timeout) return OkStatus();
  return Unavailable("did not finish within {} s",
                     std::chrono::ceil<std::chrono::seconds>(limits.timeout).count());
}

// Waits for the shell and not for the end of its output, which a daemon of it may keep open.
StatusOr<std::string> Collect(pid_t child, int input, const CommandLimits& limits) {
  const Instant began = SystemClock().Now();
  std::string output;
  while (true) {
    int state = 0;
    const pid_t ended = ::waitpid(child, &state, WNOHANG);
    ReadAvailable(input, limits.max_bytes, &output);
    if (ended != 0 && output.size() <= limits.max_bytes) {
      if (ended > 0 && WIFEXITED(state) && WEXITSTATUS(state) == 0) return output;
      return Unavailable("failed");
    }
    if (const Status within = CheckLimits(limits, began, output); !within.ok()) {
      if (ended == 0) {
        ::kill(limits.uses_terminal ? child : -child, SIGKILL);
        ::waitpid(child, &state, 0);
      }
      return within;
    }
    std::this_thread::sleep_for(kPollEvery);
  }
}

}  // namespace

StatusOr<std::string> CommandOutput(const std::string& command, const CommandLimits& limits) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) {
    return Unavailable("cannot start '{}': {}", command, std::generic_category().message(errno));
  }
  const StatusOr<pid_t> child = StartShell(command, ends[1], !limits.uses_terminal);
  ::close(ends[1]);
  StatusOr<std::string> output = child.ok() ? Collect(*child, ends[0], limits) : child.status();
  ::close(ends[0]);
  if (!output.ok()) return Unavailable("'{}' {}", command, Message(output.status()));
  return output;
}

}  // namespace carillon
