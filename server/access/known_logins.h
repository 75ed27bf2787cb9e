#pragma once

#include <array>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string_view>
#include <unordered_map>

#include "base/time/clock.h"
#include "server/access/caller.h"

namespace carillon {

// What headers `Authorization` came to, so that a password is checked once and not with each call.
// Keeps hashes of them under a key of this process, which nobody can try passwords against.
// Threads: one caller at a time.
class KnownLogins {
 public:
  static constexpr Duration kRemembered = std::chrono::minutes(10);
  static constexpr std::size_t kMaxKnown = 10'000;  // of each of two generations

  using Key = std::array<std::uint8_t, 32>;
  using Hash = std::array<std::uint8_t, 32>;
  explicit KnownLogins(const Key& key) : key_(key) {}

  Hash HashOf(std::string_view header) const;

  struct Login {
    CallerRef caller;  // nullptr: the password was wrong
    StateVersion of;   // of a wrong one: UserSection::changed at that time
    Instant until;
  };
  // nullptr: not known, or for too long. Valid until the next call.
  const Login* Find(const Hash& hash, Instant now) const;
  void Add(const Hash& hash, const Login& login);

 private:
  struct FirstBytes {  // a hash is random already
    std::size_t operator()(const Hash& hash) const {
      std::size_t first = 0;
      std::memcpy(&first, hash.data(), sizeof(first));
      return first;
    }
  };
  using Logins = std::unordered_map<Hash, Login, FirstBytes>;

  const Key key_;
  Logins young_;
  Logins old_;
};

}  // namespace carillon
