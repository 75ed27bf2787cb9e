#include "tools/carillon/piped_command.h"

#include <poll.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <memory>
#include <thread>

#include <absl/cleanup/cleanup.h>

#include "base/process/child_process.h"

namespace carillon {
namespace {

// Starts a process that writes `input` to `output`. It ignores the signals that stop a whole
// service, since the command may ignore them too. It ends when the pipe has no reader.
StatusOr<pid_t> StartPipeWriter(std::string_view input, int output) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(
      ::fdopen(::memfd_create("batch", MFD_CLOEXEC), "w"), std::fclose);
  if (!file || std::fwrite(input.data(), 1, input.size(), file.get()) != input.size() ||
      std::fflush(file.get()) != 0 || ::lseek(::fileno(file.get()), 0, SEEK_SET) != 0) {
    return Unavailable("no memory for the input of the command");
  }
  return StartChild({"/bin/sh", "-c", "trap '' HUP INT QUIT TERM; PATH=/bin:$PATH; exec cat"},
                    {.input = ::fileno(file.get()), .output = output, .has_own_group = true});
}

// Waits until the pipe has data (POLLIN) or no writer (POLLHUP), and returns these flags.
int PollPipe(int read_end, int timeout_ms) {
  pollfd entry{.fd = read_end, .events = POLLIN, .revents = 0};
  while (::poll(&entry, 1, timeout_ms) < 0) {
    if (errno != EINTR) return 0;
  }
  return entry.revents;
}

// Returns whether the process has written all of its input.
bool AwaitPipeWriter(pid_t writer) {
  int result = 0;
  while (::waitpid(writer, &result, 0) < 0) {
    if (errno != EINTR) return false;
  }
  return result == 0;
}

Status RunPipeReader(const std::string& command, int read_end, bool has_input) {
  // The first bytes prove that the writer runs, and that it ignores signals.
  if ((PollPipe(read_end, -1) & POLLIN) == 0 && has_input) {
    return Unavailable("cannot run cat, which writes the input of the command");
  }
  const std::string script = fmt::format("exec </dev/fd/{}; {}", read_end, command);
  std::FILE* const shell = ::popen(script.c_str(), "w");
  if (shell == nullptr) return Unavailable("cannot start a shell");
  const int result = ::pclose(shell);
  if (result == 0) return OkStatus();
  return WIFEXITED(result) ? Unavailable("the command exited with {}", WEXITSTATUS(result))
                           : Unavailable("the command was ended by signal {}", WTERMSIG(result));
}

}  // namespace

Status RunPipedCommand(const std::string& command, std::string_view input) {
  int ends[2];
  if (::pipe(ends) != 0) return Unavailable("cannot create a pipe for the command");
  const absl::Cleanup close_read_end = [&] { ::close(ends[0]); };
  const StatusOr<pid_t> writer = StartPipeWriter(input, ends[1]);
  ::close(ends[1]);
  RETURN_IF_ERROR(writer.status());
  const Status status = RunPipeReader(command, ends[0], !input.empty());
  if ((PollPipe(ends[0], 0) & POLLHUP) == 0) {
    // The command has left input unread, and a child of it may keep the pipe open for long.
    std::thread(AwaitPipeWriter, *writer).detach();
  } else if (!AwaitPipeWriter(*writer) && status.ok()) {
    return Unavailable("the input of the command was incomplete");
  }
  return status;
}

}  // namespace carillon
