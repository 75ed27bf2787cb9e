#include "base/reason.h"

#include <utility>

#include <absl/strings/cord.h>

#include "base/coding.h"

namespace carillon {
namespace {

constexpr char kFactsPayload[] = "carillon";

}  // namespace

ErrorFacts FactsOf(const Status& status) {
  const auto payload = status.GetPayload(kFactsPayload);
  if (!payload) return {};
  const std::string bytes(*payload);
  Decoder decoder(bytes);
  return {.reason = static_cast<ErrorReason>(decoder.Varint()),
          .retry_after_ms = decoder.Varint(),
          .sql_position = decoder.Varint(),
          .subject = std::string(decoder.String())};
}

bool HasReason(const Status& status, ErrorReason reason) {
  return !status.ok() && FactsOf(status).reason == reason;
}

Status WithFacts(Status status, const ErrorFacts& facts) {
  if (facts == ErrorFacts()) {
    status.ErasePayload(kFactsPayload);
    return status;
  }
  Bytes bytes;
  PutVarint(&bytes, static_cast<std::uint64_t>(facts.reason));
  PutVarint(&bytes, facts.retry_after_ms);
  PutVarint(&bytes, facts.sql_position);
  PutString(&bytes, facts.subject);
  status.SetPayload(kFactsPayload, absl::Cord(bytes));
  return status;
}

Status WithReason(Status status, ErrorReason reason) {
  ErrorFacts facts = FactsOf(status);
  facts.reason = reason;
  return WithFacts(std::move(status), facts);
}

Status Restate(const Status& cause, StatusCode code, std::string_view message) {
  return WithFacts(MakeStatus(code, message), FactsOf(cause));
}

}  // namespace carillon
