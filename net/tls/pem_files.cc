#include "net/tls/pem_files.h"

#include <array>
#include <cerrno>
#include <cstdio>
#include <memory>
#include <system_error>

namespace carillon {
namespace {

// A system's bundle of all public authorities has a twentieth of it.
constexpr std::size_t kMaxPemFileBytes = std::size_t{4} << 20;

StatusOr<std::string> ReadPemFile(const std::string& path) {
  const auto failure = [&path] {
    return InvalidArgument("cannot read {}: {}", path, std::generic_category().message(errno));
  };
  const auto close = [](std::FILE* file) { (void)std::fclose(file); };  // it was only read
  const std::unique_ptr<std::FILE, decltype(close)> file(std::fopen(path.c_str(), "re"), close);
  if (file == nullptr) return failure();
  std::string text;
  std::array<char, 4096> piece{};
  while (std::feof(file.get()) == 0) {
    const std::size_t size = std::fread(piece.data(), 1, piece.size(), file.get());
    if (std::ferror(file.get()) != 0) return failure();
    text.append(piece.data(), size);
    if (text.size() > kMaxPemFileBytes) return InvalidArgument("{} is too large for PEM", path);
  }
  return text;
}

}  // namespace

StatusOr<PemFiles> ReadPemFiles(const TlsPaths& paths) {
  PemFiles files{.paths = paths};
  if (!paths.certificate.empty()) {
    ASSIGN_OR_RETURN(files.certificate, ReadPemFile(paths.certificate));
    ASSIGN_OR_RETURN(files.key, ReadPemFile(paths.key));
  }
  if (!paths.authority.empty()) {
    ASSIGN_OR_RETURN(files.authority, ReadPemFile(paths.authority));
  }
  return files;
}

}  // namespace carillon
