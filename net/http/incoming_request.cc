#include "net/http/incoming_request.h"

#include <utility>

namespace carillon {
namespace {

char Lower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c | 0x20) : c;
}

}  // namespace

bool SameName(std::string_view a, std::string_view b) {
  return a.size() == b.size() && std::equal(a.begin(), a.end(), b.begin(),
                                            [](char x, char y) { return Lower(x) == Lower(y); });
}

void ClearText(std::string* text) {
  text->clear();
  if (text->capacity() > IncomingRequest::kKeptBytes) text->shrink_to_fit();
}

std::string_view IncomingRequest::Header(std::string_view name) const {
  for (const HeaderSpan& header : headers_) {
    if (SameName(View(header.name, header.name_size), name)) {
      return View(header.value, header.value_size);
    }
  }
  return {};
}

std::string IncomingRequest::HeaderList(std::string_view name) const {
  std::string list;
  ForEachHeader([&](std::string_view other, std::string_view value) {
    if (value.empty() || !SameName(other, name)) return;
    if (!list.empty()) list += ',';
    list += value;
  });
  return list;
}

std::size_t IncomingRequest::Count(std::string_view name) const {
  const auto count = std::count_if(headers_.begin(), headers_.end(), [&](const HeaderSpan& header) {
    return SameName(View(header.name, header.name_size), name);
  });
  return static_cast<std::size_t>(count);
}

std::string IncomingRequest::TakeBody() {
  body_.resize(body_bytes());
  padding_ = 0;
  return std::exchange(body_, {});
}

void IncomingRequest::PadBody(std::size_t bytes) {
  body_.resize(body_bytes() + bytes);
  padding_ = bytes;
}

void IncomingRequest::Begin(std::string_view method, std::string_view target) {
  head_.assign(method);
  head_ += target;
  method_size_ = method.size();
  target_size_ = target.size();
}

void IncomingRequest::AddHeader(std::string_view name, std::string_view value) {
  HeaderSpan header{.name = static_cast<std::uint32_t>(head_.size()),
                    .name_size = static_cast<std::uint32_t>(name.size())};
  head_ += name;
  header.value = static_cast<std::uint32_t>(head_.size());
  header.value_size = static_cast<std::uint32_t>(value.size());
  head_ += value;
  headers_.push_back(header);
}

void IncomingRequest::ExpectBody(std::size_t bytes) {
  constexpr std::size_t kMostAhead = std::size_t{1} << 20;  // of what has not come
  constexpr std::size_t kPadding = 64;
  body_.reserve(std::min(bytes, kMostAhead) + kPadding);
}

void IncomingRequest::Clear() {
  http11 = keep_alive = true;
  chunked = false;
  content_length = 0;
  max_body_bytes = 0;
  head_.clear();
  method_size_ = target_size_ = 0;
  headers_.clear();
  ClearText(&body_);
  padding_ = 0;
}

}  // namespace carillon
