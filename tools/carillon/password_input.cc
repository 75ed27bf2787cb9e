#include "tools/carillon/password_input.h"

#include <termios.h>
#include <unistd.h>

#include <fstream>
#include <iostream>

#include "net/login/password.h"
#include "tools/carillon/session.h"

namespace carillon {
namespace {

// What is typed is not shown while it exists.
class NoEcho {
 public:
  NoEcho() {
    if (::tcgetattr(STDIN_FILENO, &before_) != 0) return;
    termios silent = before_;
    silent.c_lflag &= ~static_cast<tcflag_t>(ECHO);
    is_set_ = ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent) == 0;
  }
  ~NoEcho() {
    if (is_set_) (void)::tcsetattr(STDIN_FILENO, TCSANOW, &before_);  // nothing else can be done
  }
  NoEcho(const NoEcho&) = delete;
  NoEcho& operator=(const NoEcho&) = delete;

 private:
  termios before_{};
  bool is_set_ = false;
};

}  // namespace

StatusOr<std::string> AskPassword(const std::string& question) {
  std::string line;
  std::cerr << question << std::flush;
  const NoEcho silent;
  const bool has_line = static_cast<bool>(std::getline(std::cin, line));
  std::cerr << "\n";
  if (!has_line) return Cancelled("no password was given");
  return line;
}

StatusOr<std::string> PasswordIn(const std::string& file) {
  std::ifstream opened;
  if (file != "-") opened.open(file);
  std::istream& from = file == "-" ? std::cin : opened;
  std::string line;
  if (!std::getline(from, line)) {
    return InvalidArgument("there is no password in {}", file == "-" ? "standard input" : file);
  }
  if (line.ends_with('\r')) line.pop_back();
  return line;
}

StatusOr<std::string> NewPassword(const std::string& user, const std::string& file) {
  if (!file.empty() || !IsTerminal(STDIN_FILENO)) {
    ASSIGN_OR_RETURN(std::string password, PasswordIn(file.empty() ? "-" : file));
    RETURN_IF_ERROR(CheckNewPassword(password));
    return password;
  }
  ASSIGN_OR_RETURN(std::string password, AskPassword(fmt::format("Password for {}: ", user)));
  RETURN_IF_ERROR(CheckNewPassword(password));
  ASSIGN_OR_RETURN(const std::string again, AskPassword("Repeat the password: "));
  if (password != again) return InvalidArgument("the passwords do not match");
  return password;
}

}  // namespace carillon
