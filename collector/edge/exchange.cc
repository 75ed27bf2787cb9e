#include "collector/edge/exchange.h"

#include <algorithm>

namespace carillon {
namespace {

// A request that is meant for a proxy has all of a URL as its target (RFC 9112, 3.2.2): gives what
// stands behind the host.
std::string_view WithoutHost(std::string_view target) {
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (!SameName(target.substr(0, scheme.size()), scheme)) continue;
    const std::size_t end = target.find_first_of("/?", scheme.size());
    return target.substr(std::min(end, target.size()));
  }
  return target;
}

}  // namespace

std::vector<std::pair<std::string_view, std::string_view>> Exchange::Headers() const {
  std::vector<std::pair<std::string_view, std::string_view>> all;
  request.ForEachHeader(
      [&all](std::string_view name, std::string_view value) { all.emplace_back(name, value); });
  return all;
}

std::string_view Exchange::ParsedUserAgent() const {
  const std::string_view text = Header("User-Agent");
  if (user_agents == nullptr || text.empty()) return {};
  return user_agent_cache->Find(*user_agents, text);
}

void Exchange::FinishHead() {
  method = request.method();
  std::string_view target = WithoutHost(request.target());
  // Clients put their path behind an address that people end with a slash.
  while (target.starts_with("//")) target.remove_prefix(1);
  const std::size_t mark = std::min(target.find('?'), target.size());
  path = mark == 0 ? std::string_view("/") : target.substr(0, mark);
  query = target.substr(std::min(mark + 1, target.size()));
}

void Exchange::Finish() {
  FinishHead();
  request.PadBody(kBodyPadding);
  body = request.body();
}

void Exchange::UseUnpacked() {
  const std::size_t size = unpacked_.size();
  unpacked_.resize(size + kBodyPadding);
  body = std::string_view(unpacked_).substr(0, size);
}

void Exchange::ClearEvents() {
  if (events.held_bytes() <= IncomingRequest::kKeptBytes) return events.Clear();
  SentEvents empty;
  std::swap(events, empty);  // an assignment would keep the capacity of a string
}

void Exchange::Clear() {
  HttpExchange::Clear();
  method = path = query = body = {};
  received_us = 0;
  user_agents = nullptr;
  user_agent_cache = nullptr;
  dialect = nullptr;
  ClearEvents();
  outcome = EdgeOutcome{};
  own_answer.reset();
  origin_refused = false;
  mirror_per_million = 0;
  admission.reset();
  refuse_at = {};
  ClearText(&unpacked_);
}

}  // namespace carillon
