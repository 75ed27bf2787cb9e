#include "tools/postgres/settings.h"

namespace carillon::postgres {
namespace {

bool pushes_down = true;
bool allows_near = false;

}  // namespace

void DefineSettings() {
  DefineCustomBoolVariable(
      "carillon.push_down",
      "Pushes computation down to the nodes. If off, PostgreSQL fetches all rows.", nullptr,
      &pushes_down, true, PGC_USERSET, 0, nullptr, nullptr, nullptr);
  DefineCustomBoolVariable(
      "carillon.approximate",
      "Lets nodes compute percentile_cont and count(DISTINCT), approximately for large inputs.",
      nullptr, &allows_near, false, PGC_USERSET, 0, nullptr, nullptr, nullptr);
  MarkGUCPrefixReserved("carillon");
}

bool PushesDown() {
  return pushes_down;
}
bool AllowsNear() {
  return allows_near;
}

}  // namespace carillon::postgres
