#pragma once

#include <string>

#include "base/ids.h"

namespace carillon {

// "2015-04-07T13:57:23Z".
std::string FormatTime(Epoch epoch);

}  // namespace carillon
