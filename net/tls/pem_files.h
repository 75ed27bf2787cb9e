#pragma once

#include <string>

#include "base/status.h"

namespace carillon {

// PEM files: what an end of a connection shows of itself, and whom it believes.
struct TlsPaths {
  std::string certificate = {};  // with its chain behind it; empty: none is shown
  std::string key = {};
  // Whose certificates are believed: a root, or an issuing authority without its root. Empty: those
  // of servers if the system believes them, those of clients never.
  std::string authority = {};

  friend bool operator==(const TlsPaths&, const TlsPaths&) = default;
};

// The content of these files at one moment. A file without a path is empty.
struct PemFiles {
  TlsPaths paths;
  std::string certificate = {};
  std::string key = {};
  std::string authority = {};

  friend bool operator==(const PemFiles&, const PemFiles&) = default;
};

// INVALID_ARGUMENT: a file cannot be read, or is far too large.
StatusOr<PemFiles> ReadPemFiles(const TlsPaths& paths);

}  // namespace carillon
