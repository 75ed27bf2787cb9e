#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace carillon {

// The values of EventOrigin::source by which a load recognizes the chunks of one input.
struct InputIdentity {
  std::uint64_t source = 0;                // of its new chunks; 0: it cannot be read again
  std::vector<std::uint64_t> former = {};  // that earlier loads may have used instead
};

// Identifies the inputs of one load, so that a file stays the same when it is rotated.
//
// A file is known by its host and its first kHeadBytes. A shorter beginning proves nothing: two
// workers log the same lines when they start. So a smaller file is known by its path, as all files
// were up to 0.10.0, and by the paths that it had before a rotation.
//
// Pure. One caller at a time.
class InputIdentities {
 public:
  static constexpr std::size_t kHeadBytes = 4096;

  explicit InputIdentities(std::string host) : host_(std::move(host)) {}

  // `name`: HOST:/PATH for a file of this host, any other name that the user gave, or empty.
  // `head`: its first kHeadBytes after decompression, or all that it has.
  InputIdentity Of(const std::string& name, std::string_view head);

 private:
  const std::string host_;
  std::map<std::uint64_t, std::string>
      logs_;  // the unrotated name of the first file with each head
};

}  // namespace carillon
