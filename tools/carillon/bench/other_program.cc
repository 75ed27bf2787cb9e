#include "tools/carillon/bench/other_program.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <fstream>
#include <iterator>

namespace carillon {
namespace {

constexpr int kOwnerWrites = 0644;
constexpr std::size_t kShownOfLog = 300;

double SecondsOf(const timeval& time) {
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
}

std::string EndOf(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  const std::string text((std::istreambuf_iterator<char>(file)), std::istreambuf_iterator<char>());
  return text.substr(text.size() - std::min(text.size(), kShownOfLog));
}

}  // namespace

bool IsOnPath(const std::string& name) {
  const char* const path = std::getenv("PATH");
  std::string_view folders = path == nullptr ? "" : path;
  while (!folders.empty()) {
    const std::string_view folder = folders.substr(0, folders.find(':'));
    if (::access(fmt::format("{}/{}", folder, name).c_str(), X_OK) == 0) return true;
    folders.remove_prefix(std::min(folder.size() + 1, folders.size()));
  }
  return false;
}

StatusOr<int> StartProgram(const std::vector<std::string>& arguments, const std::string& input,
                           int output, const std::string& log) {
  std::vector<char*> argv;
  for (const std::string& argument : arguments) argv.push_back(const_cast<char*>(argument.c_str()));
  argv.push_back(nullptr);
  posix_spawn_file_actions_t files;
  (void)::posix_spawn_file_actions_init(&files);
  const char* const from = input.empty() ? "/dev/null" : input.c_str();
  (void)::posix_spawn_file_actions_addopen(&files, STDIN_FILENO, from, O_RDONLY, 0);
  (void)::posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  (void)::posix_spawn_file_actions_addopen(&files, STDERR_FILENO, log.c_str(),
                                           O_WRONLY | O_CREAT | O_APPEND, kOwnerWrites);
  pid_t pid = 0;
  const int error = ::posix_spawnp(&pid, argv[0], &files, nullptr, argv.data(), environ);
  (void)::posix_spawn_file_actions_destroy(&files);
  if (error != 0) return Unavailable("cannot start {}", arguments.front());
  return pid;
}

StatusOr<ProgramResult> RunProgram(const std::vector<std::string>& arguments,
                                   const std::string& input, const std::string& log) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return Unavailable("cannot create a pipe");
  const StatusOr<int> pid = StartProgram(arguments, input, ends[1], log);
  (void)::close(ends[1]);
  ProgramResult result;
  std::array<char, 4096> buffer;
  ssize_t got = 0;
  while (pid.ok() && (got = ::read(ends[0], buffer.data(), buffer.size())) > 0) {
    result.output.append(buffer.data(), static_cast<std::size_t>(got));
  }
  (void)::close(ends[0]);
  RETURN_IF_ERROR(pid.status());
  int how = 0;
  rusage usage{};
  (void)::wait4(*pid, &how, 0, &usage);
  if (how != 0) return Unavailable("{} failed: {}", arguments.front(), EndOf(log));
  result.cpu_seconds = SecondsOf(usage.ru_utime) + SecondsOf(usage.ru_stime);
  return result;
}

}  // namespace carillon
