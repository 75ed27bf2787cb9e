#pragma once

#include <span>
#include <string_view>

namespace carillon {

// A file at the top of the folder server/web/. A page has its script and its styles in it.
struct WebFile {
  std::string_view path;  // "/index.html"
  std::string_view content_type;
  std::string_view tag;      // of its bytes, quotes included: an ETag
  std::string_view scripts;  // that may run in it, for its content policy
  std::string_view styles;
  std::string_view bytes;
  std::string_view gzip;  // the same, packed
};

// Written by cmake/embed_web.py.
std::span<const WebFile> WebFiles();

}  // namespace carillon
