#include "net/http/request_reader.h"

#include <algorithm>
#include <new>

#include <fmt/format.h>
#include <boost/asio/buffer.hpp>
#include <boost/beast/core/string.hpp>
#include <boost/beast/http/basic_parser.hpp>
#include <boost/version.hpp>

#include "base/check.h"

namespace carillon {
namespace {

namespace http = boost::beast::http;
using boost::beast::string_view;
using Error = boost::beast::error_code;

std::string_view View(string_view text) {
  return {text.data(), text.size()};
}

}  // namespace

// The shortest end of a chunked body: "0", two line ends.
constexpr std::size_t kLastChunkBytes = 5;

// One request: what Beast finds in it goes to `request`.
class RequestReader::Parser final : public http::basic_parser<true> {
 public:
  Parser(const ServerLimits& limits, IncomingRequest* request, bool tells_head,
         ReadRefusal* refusal)
      : limits_(limits), request_(request), refusal_(refusal) {
    eager(!tells_head);
    header_limit(limits.max_header_bytes);
    body_limit(limits.max_body_bytes);
  }

  const IncomingRequest& request() const { return *request_; }
  bool body_begun() const { return body_begun_; }
  void SetInput(std::string_view bytes) { input_ = bytes; }

 protected:
  void on_request_impl(http::verb, string_view method, string_view target, int version,
                       Error&) override {
    request_->Begin(View(method), View(target));
    request_->http11 = version == 11;
  }
  void on_response_impl(int, string_view, int, Error&) override {}
  void on_field_impl(http::field, string_view name, string_view value, Error& error) override {
    if (header_seen_) return;  // of a trailer: nobody asked for it
    // Beast puts a folded value together elsewhere.
    const bool folded = !value.empty() && (value.data() < input_.data() ||
                                           value.data() >= input_.data() + input_.size());
    if (folded) return Refuse(400, "folded headers are not supported", &error);
    if (request_->headers() >= limits_.max_headers) {
      return Refuse(431, fmt::format("more than {} headers", limits_.max_headers), &error);
    }
    request_->AddHeader(View(name), View(value));
  }
#if BOOST_VERSION >= 109000
  void on_trailer_field_impl(http::field, string_view, string_view, Error&) override {}
#endif
  void on_header_impl(Error& error) override {
    header_seen_ = true;
    const std::size_t lengths = request_->Count("Content-Length");
    const std::size_t encodings = request_->Count("Transfer-Encoding");
    if (lengths > 1 || (lengths > 0 && encodings > 0)) {
      return Refuse(400, "the length of the body is given twice", &error);
    }
    const std::string_view length = request_->Header("Content-Length");
    if (length.find_first_not_of("0123456789") != std::string_view::npos) {
      return Refuse(400, "Content-Length is not a number", &error);  // Beast takes "2, 2"
    }
    // Beast also takes "gzip, chunked", and leaves the body compressed.
    const bool is_chunked = boost::beast::iequals(request_->Header("Transfer-Encoding"), "chunked");
    if (encodings > 1 || (encodings == 1 && !(chunked() && is_chunked))) {
      return Refuse(501, "only the chunked transfer encoding is supported", &error);
    }
    const std::size_t hosts = request_->Count("Host");
    if (hosts > 1 || (hosts == 0 && request_->http11)) {
      return Refuse(400, fmt::format("expected one Host header, got {}", hosts), &error);
    }
    request_->keep_alive = keep_alive();
    request_->chunked = chunked();
    request_->content_length = content_length().value_or(0);
    request_->max_body_bytes = limits_.max_body_bytes;
  }
  void on_body_init_impl(const boost::optional<std::uint64_t>&, Error&) override {
    request_->ExpectBody(request_->content_length);
  }
  std::size_t on_body_impl(string_view body, Error&) override {
    body_begun_ = true;
    request_->AppendBody(View(body));
    return body.size();
  }
  void on_chunk_header_impl(std::uint64_t size, string_view, Error& error) override {
    body_begun_ = true;
    const std::size_t most = request_->max_body_bytes;
    if (size <= most - std::min(most, request_->body_bytes())) return;
    Refuse(413, fmt::format("the body has more than {} bytes", most), &error);
  }
  std::size_t on_chunk_body_impl(std::uint64_t, string_view body, Error&) override {
    request_->AppendBody(View(body));
    return body.size();
  }
  void on_finish_impl(Error&) override {}

 private:
  void Refuse(int status, std::string text, Error* error) {
    *refusal_ = {status, std::move(text)};
    *error = http::error::bad_field;
  }

  const ServerLimits& limits_;
  IncomingRequest* request_;
  ReadRefusal* refusal_;
  std::string_view input_;
  bool header_seen_ = false;
  bool body_begun_ = false;
};

RequestReader::RequestReader(const ServerLimits& limits) : limits_(limits) {}
RequestReader::~RequestReader() = default;

void RequestReader::Begin(IncomingRequest* request, bool tells_head) {
  refusal_ = {};
  if (parser_ == nullptr) {
    parser_ = std::make_unique<Parser>(limits_, request, tells_head, &refusal_);
    return;
  }
  // In the same memory: Beast's parsers are for one message each.
  std::destroy_at(parser_.get());
  std::construct_at(parser_.get(), limits_, request, tells_head, &refusal_);
}

RequestReader::Progress RequestReader::Feed(std::string_view bytes, std::size_t* taken) {
  CHECK(parser_ != nullptr);
  *taken = 0;
  // Beast up to 1.85 asserts that it is never asked about fewer bytes of the last chunk
  // (boostorg/beast#2861), which begins so. Later versions take the last chunk in parts.
  if (BOOST_VERSION < 108600 && parser_->is_header_done() && parser_->chunked() &&
      bytes.size() < kLastChunkBytes &&
      (bytes.empty() || bytes.front() == '0' || bytes.front() == '\r')) {
    return Progress::kMore;
  }
  parser_->SetInput(bytes);
  Error error;
  *taken = parser_->put(boost::asio::buffer(bytes.data(), bytes.size()), error);
  if (!error && parser_->is_done()) return Progress::kWhole;
  if (!error && !parser_->eager() && parser_->is_header_done()) {
    parser_->eager(true);
    return Progress::kHead;
  }
  if (!error || error == http::error::need_more) {
    if (bytes.size() - *taken <= limits_.max_header_bytes) return Progress::kMore;
    error = http::error::header_limit;
  }
  if (!refusal_.text.empty()) return Progress::kBad;
  if (error == http::error::header_limit) {
    refusal_ = {431, fmt::format("the header has more than {} bytes", limits_.max_header_bytes)};
  } else if (error == http::error::body_limit) {
    refusal_ = {413, fmt::format("the body has more than {} bytes", limits_.max_body_bytes)};
  } else {
    refusal_ = {400, fmt::format("invalid HTTP request: {}", error.message())};
  }
  return Progress::kBad;
}

bool RequestReader::header_done() const {
  return parser_ != nullptr && parser_->is_header_done();
}

bool RequestReader::wants_continue() const {
  if (!header_done() || parser_->body_begun()) return false;
  const IncomingRequest& request = parser_->request();
  return request.http11 && boost::beast::iequals(request.Header("Expect"), "100-continue");
}

}  // namespace carillon
