#include "collector/formats/access_log.h"

#include <algorithm>
#include <optional>

#include "base/text/json_writer.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxCountDigits = 18;  // fits any JSON reader's integers

// What stands before the time.
struct Client {
  std::string_view vhost;  // "shop.example.org:443", where the log has it
  std::string_view host;
  std::string_view ident;
  std::string_view user;
};

struct Request {
  std::string_view method;
  std::string_view path;
  std::string_view protocol;
};

// The text up to `end`, which is taken off too; nullopt: `end` is not there.
std::optional<std::string_view> TakeUntil(std::string_view* rest, std::string_view end) {
  const std::size_t at = rest->find(end);
  if (at == std::string_view::npos) return std::nullopt;
  const std::string_view taken = rest->substr(0, at);
  rest->remove_prefix(at + end.size());
  return taken;
}

// As TakeUntil a space, but a space behind a comma is within a list.
std::optional<std::string_view> TakeAddresses(std::string_view* rest) {
  std::size_t at = rest->find(' ');
  while (at != rest->npos && at > 0 && (*rest)[at - 1] == ',') at = rest->find(' ', at + 1);
  if (at == rest->npos) return std::nullopt;
  const std::string_view taken = rest->substr(0, at);
  rest->remove_prefix(at + 1);
  return taken;
}

// A user may have spaces, an ident is nearly always "-": that tells the fields apart. nullopt: one
// too few, or too many.
std::optional<Client> SplitClient(std::string_view text) {
  std::string_view rest = text;
  const auto first = TakeAddresses(&rest);
  const auto second = TakeAddresses(&rest);
  if (!first || !second || first->empty()) return std::nullopt;
  if (*second == "-" || rest.find(' ') == std::string_view::npos) {
    return Client{{}, *first, *second, rest};
  }
  const auto ident = TakeUntil(&rest, " ");
  if (*ident != "-") return std::nullopt;
  return Client{*first, *second, *ident, rest};
}

// The inside of a quoted text, its escapes as they are.
std::optional<std::string_view> TakeQuoted(std::string_view* rest) {
  if (rest->empty() || rest->front() != '"') return std::nullopt;
  for (std::size_t i = 1; i < rest->size(); ++i) {
    if ((*rest)[i] == '\\') {
      ++i;
    } else if ((*rest)[i] == '"') {
      const std::string_view inside = rest->substr(1, i - 1);
      rest->remove_prefix(i + 1);
      return inside;
    }
  }
  return std::nullopt;
}

std::string_view TakeWord(std::string_view* rest) {
  const std::string_view word = rest->substr(0, rest->find(' '));
  rest->remove_prefix(word.size());
  return word;
}

// Digits that a JSON number gives back exactly, or "-".
bool IsCount(std::string_view word) {
  if (word == "-" || word == "0") return true;
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  return !word.empty() && word.size() <= kMaxCountDigits && word.front() != '0' &&
         std::all_of(word.begin(), word.end(), is_digit);
}

std::optional<Request> SplitRequest(std::string_view text) {
  const std::size_t first = text.find(' ');
  const std::size_t last = text.rfind(' ');
  if (first == std::string_view::npos || first == last) return std::nullopt;
  const Request request{text.substr(0, first), text.substr(first + 1, last - first - 1),
                        text.substr(last + 1)};
  const auto is_upper = [](char c) { return c >= 'A' && c <= 'Z'; };
  const bool clean = !request.method.empty() && !request.path.empty() &&
                     std::all_of(request.method.begin(), request.method.end(), is_upper) &&
                     request.path.find(' ') == std::string_view::npos &&
                     request.protocol.starts_with("HTTP/");
  if (!clean) return std::nullopt;
  return request;
}

void AppendText(std::string_view key, std::string_view value, std::string* json) {
  if (json->back() != '{') json->push_back(',');
  json->append("\"").append(key).append("\":");
  AppendJsonString(value, json);
}

void AppendCount(std::string_view key, std::string_view word, std::string* json) {
  json->append(",\"").append(key).append("\":").append(word == "-" ? "null" : word);
}

void AppendRequest(std::string_view text, std::string* json) {
  const std::optional<Request> request = SplitRequest(text);
  if (!request.has_value()) {
    AppendText("request", text, json);
    return;
  }
  AppendText("method", request->method, json);
  AppendText("path", request->path, json);
  AppendText("protocol", request->protocol, json);
}

// What follows bytes, with the space before it.
void AppendEnd(std::string_view end, std::string* json) {
  if (end.empty()) return;
  std::string_view rest = end.substr(1);
  const std::optional<std::string_view> referer = TakeQuoted(&rest);
  if (referer.has_value() && rest.starts_with(" \"")) {
    rest.remove_prefix(1);
    const std::optional<std::string_view> agent = TakeQuoted(&rest);
    if (agent.has_value() && (rest.empty() || rest.front() == ' ')) {
      AppendText("referer", *referer, json);
      AppendText("agent", *agent, json);
      if (!rest.empty()) AppendText("rest", rest.substr(1), json);
      return;
    }
  }
  AppendText("rest", end.substr(1), json);
}

}  // namespace

Status AppendAccessLogEvent(std::string_view line, std::string* json, std::string_view* time) {
  std::string_view rest = line;
  const auto before = TakeUntil(&rest, " [");
  const auto written = TakeUntil(&rest, "] ");
  const auto client = before.has_value() ? SplitClient(*before) : std::nullopt;
  if (!client || !written) {
    return InvalidArgument("invalid access log line: want host ident user [time] \"request\" ...");
  }
  const auto request = TakeQuoted(&rest);
  if (!request || !rest.starts_with(' ')) {
    return InvalidArgument("invalid access log line: no quoted request after the time");
  }
  rest.remove_prefix(1);
  std::string_view status = TakeWord(&rest);
  // nginx writes 000 and 009.
  if (status.size() == 3)
    status.remove_prefix(std::min<std::size_t>(status.find_first_not_of('0'), 2));
  if (!IsCount(status))
    return InvalidArgument("invalid access log line: status '{}' is not a number", status);
  if (!rest.starts_with(' '))
    return InvalidArgument("invalid access log line: no byte count after the status");
  rest.remove_prefix(1);
  const std::string_view bytes = TakeWord(&rest);
  if (!IsCount(bytes))
    return InvalidArgument("invalid access log line: bytes '{}' is not a number", bytes);

  json->push_back('{');
  if (!client->vhost.empty()) AppendText("vhost", client->vhost, json);
  AppendText("host", client->host, json);
  AppendText("ident", client->ident, json);
  AppendText("user", client->user, json);
  AppendText("time", *written, json);
  if (time != nullptr) *time = *written;
  AppendRequest(*request, json);
  AppendCount("status", status, json);
  AppendCount("bytes", bytes, json);
  AppendEnd(rest, json);
  json->push_back('}');
  return OkStatus();
}

}  // namespace carillon
