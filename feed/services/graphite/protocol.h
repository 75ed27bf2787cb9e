#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

// What Graphite's carbon takes. Pure.
namespace carillon {

inline constexpr std::size_t kMaxPickleBytes = std::size_t{1} << 20;  // of a message
inline constexpr std::size_t kMostNameBytes = 200;  // carbon makes a file or folder of each

struct GraphitePoint {
  std::string path;
  std::uint64_t epoch = 0;
  double value = 0;
  friend bool operator==(const GraphitePoint&, const GraphitePoint&) = default;
};

// One part of a path: whatever would end it, or be taken for a pattern, becomes '_'. A long one
// is cut, and ends with a hash of `text`.
std::string GraphiteName(std::string_view text);

// "path value epoch" lines, for port 2003.
std::string GraphitePlain(const std::vector<GraphitePoint>& points);
// Messages of pickle, protocol 2, each with its length before it, for port 2004. Carbon takes 1 MiB
// at once: each is as large as it may be, but for a path that is longer.
std::string GraphitePickle(const std::vector<GraphitePoint>& points);

}  // namespace carillon
