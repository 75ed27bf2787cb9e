#include "tools/bench/other_program.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <utility>

namespace carillon {
namespace {

constexpr int kOwnerWrites = 0644;
constexpr std::size_t kShownOfLog = 300;

double SecondsOf(const timeval& time) {
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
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

StatusOr<std::unique_ptr<OtherProgram>> OtherProgram::Start(std::vector<std::string> arguments,
                                                            const std::string& log) {
  std::vector<char*> argv;
  for (std::string& argument : arguments) argv.push_back(argument.data());
  argv.push_back(nullptr);
  std::array<int, 2> input{};
  std::array<int, 2> output{};
  if (::pipe2(input.data(), O_CLOEXEC) != 0 || ::pipe2(output.data(), O_CLOEXEC) != 0) {
    return Unavailable("cannot create a pipe");
  }
  auto program = std::unique_ptr<OtherProgram>(new OtherProgram());
  program->name_ = arguments.front();
  program->log_ = log;
  program->input_ = input[1];
  program->output_ = output[0];
  posix_spawn_file_actions_t files;
  (void)::posix_spawn_file_actions_init(&files);
  (void)::posix_spawn_file_actions_adddup2(&files, input[0], STDIN_FILENO);
  (void)::posix_spawn_file_actions_adddup2(&files, output[1], STDOUT_FILENO);
  if (!log.empty()) {
    (void)::posix_spawn_file_actions_addopen(&files, STDERR_FILENO, log.c_str(),
                                             O_WRONLY | O_CREAT | O_APPEND, kOwnerWrites);
  }
  pid_t pid = 0;
  const int error = ::posix_spawnp(&pid, argv[0], &files, nullptr, argv.data(), environ);
  (void)::posix_spawn_file_actions_destroy(&files);
  (void)::close(input[0]);
  (void)::close(output[1]);
  if (error != 0) return Unavailable("cannot start {}", arguments.front());
  program->pid_ = pid;
  return program;
}

OtherProgram::~OtherProgram() {
  if (input_ >= 0) (void)::close(input_);
  if (output_ >= 0) (void)::close(output_);
  if (pid_ == 0) return;
  (void)::kill(pid_, SIGKILL);  // its data is temporary
  (void)::waitpid(pid_, nullptr, 0);
}

StatusOr<std::string> OtherProgram::Ask(std::string_view input, std::string_view end) {
  // RunCommandLine ignores SIGPIPE.
  if (::write(input_, input.data(), input.size()) != std::ssize(input)) return Failure();
  std::string text;
  while (!text.ends_with(end)) {
    if (!ReadMore(&text)) return Failure();
  }
  text.resize(text.size() - end.size());
  return text;
}

StatusOr<ProgramResult> OtherProgram::Finish() {
  (void)::close(std::exchange(input_, -1));
  ProgramResult result;
  while (ReadMore(&result.output)) {
  }
  int how = 0;
  rusage usage{};
  (void)::wait4(std::exchange(pid_, 0), &how, 0, &usage);
  if (how != 0) return Failure();
  result.cpu_seconds = SecondsOf(usage.ru_utime) + SecondsOf(usage.ru_stime);
  return result;
}

bool OtherProgram::ReadMore(std::string* text) const {
  std::array<char, 4096> buffer{};
  const ssize_t got = ::read(output_, buffer.data(), buffer.size());
  if (got > 0) text->append(buffer.data(), static_cast<std::size_t>(got));
  return got > 0;
}

Status OtherProgram::Failure() const {
  if (log_.empty()) return Unavailable("{} failed", name_);
  std::ifstream file(log_, std::ios::binary);
  const std::string text((std::istreambuf_iterator<char>(file)), std::istreambuf_iterator<char>());
  return Unavailable("{} failed: {}", name_,
                     text.substr(text.size() - std::min(text.size(), kShownOfLog)));
}

StatusOr<ProgramResult> RunProgram(const std::vector<std::string>& arguments,
                                   const std::string& log) {
  ASSIGN_OR_RETURN(const auto program, OtherProgram::Start(arguments, log));
  return program->Finish();
}

}  // namespace carillon
