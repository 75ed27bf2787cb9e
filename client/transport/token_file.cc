#include "client/transport/token_file.h"

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <utility>

#include "net/login/token.h"

namespace carillon {
namespace {

StatusOr<std::string> ReadToken(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  if (!file) return InvalidArgument("cannot read {}: {}", path, std::strerror(errno));
  std::string text(2 * kMaxTokenTextBytes, '\0');
  file.read(text.data(), std::ssize(text));
  text.resize(static_cast<std::size_t>(file.gcount()));
  const std::size_t line_end = text.find('\n', text.find_first_not_of(" \t\r\n"));
  const StatusOr<std::string> token = TrimToken(std::string_view(text).substr(0, line_end));
  return token.ok() ? token : Annotate(token.status(), path);
}

}  // namespace

StatusOr<std::shared_ptr<TokenFile>> TokenFile::Open(std::string path, Instant now) {
  ASSIGN_OR_RETURN(std::string token, ReadToken(path));
  return std::shared_ptr<TokenFile>(new TokenFile(std::move(path), std::move(token), now));
}

std::string TokenFile::Token(Instant now) {
  const std::lock_guard lock(mutex_);
  if (now - read_at_ < kRereadAfter) return token_;
  read_at_ = now;
  std::error_code error;
  // A pipe, as of a shell's <(...), yields its token once, and opening it again could block.
  if (!std::filesystem::is_regular_file(path_, error)) return token_;
  if (StatusOr<std::string> token = ReadToken(path_); token.ok()) token_ = *std::move(token);
  return token_;
}

}  // namespace carillon
