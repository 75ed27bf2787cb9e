#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "base/byte_vector.h"

namespace carillon::sql {

// Scans the text of one JSON value. The value was valid when it was stored, so skipped parts are
// not validated. Reads 16 bytes at a time where possible. One caller at a time.
class JsonScanner {
 public:
  // `readable` is the number of bytes from the start of `text` that are safe to read, at least
  // text.size(). Readable bytes after the text let the scanner load 16 bytes at a time near its
  // end.
  JsonScanner(std::string_view text, std::size_t readable)
      : at_(text.data()),
        end_(text.data() + text.size()),
        fast_end_(text.data() + (readable < 16 ? 0 : readable - 15)) {}

  const char* at() const { return at_; }
  // Requires: `at` is within the text, or at its end.
  void MoveTo(const char* at) { at_ = at; }

  // The next byte that is no space; 0: the end.
  char Peek() {
    while (at_ < end_ && (*at_ == ' ' || *at_ == '\t' || *at_ == '\r')) ++at_;
    return at_ < end_ ? *at_ : '\0';
  }
  // Takes the next byte if it is `c`.
  bool Take(char c) {
    if (Peek() != c) return false;
    ++at_;
    return true;
  }

  // Takes the next bytes if they are exactly these.
  bool Take(std::string_view bytes) {
    const bool is_here = static_cast<std::size_t>(end_ - at_) >= bytes.size() &&
                         std::memcmp(at_, bytes.data(), bytes.size()) == 0;
    if (is_here) at_ += bytes.size();
    return is_here;
  }

  // Takes a string, and sets `inside` to its content, still escaped. False: no whole string is
  // here.
  bool TakeString(std::string_view* inside, bool* has_escapes) {
    if (!Take('"')) return false;
    const char* const begin = at_;
    *has_escapes = false;
    while (at_ < end_) {
      if (at_ < fast_end_) {
        const unsigned found = Find<'"', '\\'>(0x00);
        if (found == 0) {
          at_ += 16;
          continue;
        }
        at_ += std::countr_zero(found);
        if (at_ >= end_) return false;
      }
      if (*at_ == '"') {
        *inside = std::string_view(begin, static_cast<std::size_t>(at_ - begin));
        ++at_;
        return true;
      }
      *has_escapes = *has_escapes || *at_ == '\\';
      at_ += *at_ == '\\' ? 2 : 1;
    }
    return false;
  }

  // Consumes and returns an unquoted JSON value: a number, true, false, or null.
  std::string_view TakeWord() {
    const char* const begin = at_;
    while (at_ < end_ && *at_ != ',' && *at_ != '}' && *at_ != ']' && *at_ > ' ') ++at_;
    return {begin, static_cast<std::size_t>(at_ - begin)};
  }

  // Skips the next value. False: the value is missing or does not end.
  bool Skip() {
    const char first = Peek();
    if (first == '"') {
      std::string_view inside;
      bool has_escapes = false;
      return TakeString(&inside, &has_escapes);
    }
    if (first == '{' || first == '[') return SkipNested();
    return !TakeWord().empty();
  }

 private:
  // A bit for each of the next 16 bytes that is `A` or `B` once the bits of `mask` are set in it.
  template <char A, char B>
  unsigned Find(signed char mask) const {
    const ByteVector bytes = LoadBytes(at_) | mask;
    return MatchBits((bytes == A) | (bytes == B));
  }

  bool SkipNested() {
    int depth = 0;
    while (at_ < end_) {
      if (at_ < fast_end_) {
        // Setting bit 0x20 turns [ into { and ] into }, so the first Find matches all four.
        const unsigned found = Find<'{', '}'>(0x20) | Find<'"', '\\'>(0x00);
        if (found == 0) {
          at_ += 16;
          continue;
        }
        at_ += std::countr_zero(found);
        if (at_ >= end_) return false;
      }
      switch (*at_) {
        case '"': {
          std::string_view inside;
          bool has_escapes = false;
          if (!TakeString(&inside, &has_escapes)) return false;
          continue;
        }
        case '\\':  // it would hide a quote from ForEachMember
          return false;
        case '{':
        case '[':
          ++depth;
          break;
        case '}':
        case ']':
          if (--depth == 0) {
            ++at_;
            return true;
          }
          break;
        default:
          break;
      }
      ++at_;
    }
    return false;
  }

  const char* at_;
  const char* end_;
  const char* fast_end_;  // before it, 16 bytes may be read
};

}  // namespace carillon::sql
