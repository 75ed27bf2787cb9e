#pragma once

#include <string_view>

namespace carillon {

// A consumer that delivers at most once finishes a batch with a result that begins with this mark,
// and that is unique to the delivery. The leader accepts only the first such result of a batch.
inline constexpr std::string_view kDeliveryMark = "delivery ";

}  // namespace carillon
