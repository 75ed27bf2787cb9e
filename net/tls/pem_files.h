#pragma once

#include <string>

#include "base/status.h"

namespace carillon {

// The PEM files of one end of a connection: its certificate and key, and the authorities it trusts.
struct TlsPaths {
  std::string certificate = {};  // followed by its chain; empty: none is presented
  std::string key = {};
  // The trusted authority: a root, or an issuing authority without its root. If it is empty,
  // servers are verified with the system's authorities, and no client certificate is trusted.
  std::string authority = {};

  friend bool operator==(const TlsPaths&, const TlsPaths&) = default;
};

// The content of the files in `paths` at one moment. If a path is empty, so is its content.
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
