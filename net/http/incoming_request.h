#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace carillon {

// An HTTP request as it was received. The object and its memory are reused for the next request, so
// at steady state a request allocates nothing here. The string_views that it returns are valid
// until Clear.
class IncomingRequest {
 public:
  static constexpr std::size_t kKeptBytes = 256 * 1024;

  std::string_view method() const { return View(0, method_size_); }
  std::string_view target() const { return View(method_size_, target_size_); }
  // The value of a header, whatever the case of its name; empty: not there.
  std::string_view Header(std::string_view name) const;
  // The values of all headers of that name, joined by commas (RFC 9110, 5.3).
  std::string HeaderList(std::string_view name) const;
  // How many headers have that name.
  std::size_t Count(std::string_view name) const;
  std::size_t headers() const { return headers_.size(); }
  // Calls `visit(name, value)` for each header, in the order in which they came.
  template <typename Visit>
  void ForEachHeader(const Visit& visit) const {
    for (const HeaderSpan& header : headers_) {
      visit(View(header.name, header.name_size), View(header.value, header.value_size));
    }
  }
  // Without the transfer encoding.
  std::string_view body() const { return std::string_view(body_).substr(0, body_bytes()); }
  std::size_t body_bytes() const { return body_.size() - padding_; }
  // Moves the body to the caller.
  std::string TakeBody();
  // Adds padding, so that `bytes` bytes after the end of the body may be read.
  void PadBody(std::size_t bytes);

  bool http11 = true;      // else 1.0
  bool keep_alive = true;  // the client does not want the connection closed
  bool chunked = false;    // the length of the body is not known before its end
  std::uint64_t content_length = 0;
  std::size_t max_body_bytes = 0;  // HttpService::ReceiveHead may lower it

  // The parser calls these.
  void Begin(std::string_view method, std::string_view target);
  void AddHeader(std::string_view name, std::string_view value);
  // Reserves memory for a body of `bytes` bytes, and possibly padding.
  void ExpectBody(std::size_t bytes);
  void AppendBody(std::string_view piece) { body_ += piece; }
  // Resets the request. Frees memory beyond kKeptBytes.
  void Clear();

 private:
  struct HeaderSpan {
    std::uint32_t name = 0;
    std::uint32_t name_size = 0;
    std::uint32_t value = 0;
    std::uint32_t value_size = 0;
  };
  std::string_view View(std::size_t at, std::size_t size) const {
    return {head_.data() + at, size};
  }

  std::string head_;  // method, target, header names and values, without separators
  std::size_t method_size_ = 0;
  std::size_t target_size_ = 0;
  std::vector<HeaderSpan> headers_;
  std::string body_;
  std::size_t padding_ = 0;  // of body_
};

// Compares header names or schemes, ignoring case.
bool SameName(std::string_view a, std::string_view b);
// Empties `text`, and gives its memory back beyond IncomingRequest::kKeptBytes.
void ClearText(std::string* text);

}  // namespace carillon
