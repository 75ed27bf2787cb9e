// The URLs of hooks and alerts, and the stored definitions and states of alerts.
#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "feed/alerts/alert_state.h"
#include "feed/hooks/allowed_hosts.h"

using namespace carillon;  // NOLINT: the function below must be global

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto origin = ParseUrlOrigin(text); origin.ok()) {
    CHECK(ParseUrlOrigin(origin->ToString())->ToString() == origin->ToString());
    CHECK(AllowedHosts().Check(text).ok() == origin->IsLocal());
    CHECK(AllowedHosts::Parse({origin->host})->Check(text).ok());
  }
  if (const auto alert = DecodeAlert(text); alert.ok()) {
    CHECK(*DecodeAlert(EncodeAlert(*alert)) == *alert);
  }
  if (const auto state = DecodeAlertState(text); state.ok()) {
    CHECK(*DecodeAlertState(EncodeAlertState(*state)) == *state);
  }
  return 0;
}
