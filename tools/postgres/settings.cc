#include "tools/postgres/settings.h"

namespace carillon::postgres {
namespace {

bool pushes_down = true;
bool allows_near = false;
bool is_strict = false;
int survey_timeout_ms = 0;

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
  DefineCustomBoolVariable(
      "carillon.strict", "Turns the warnings of nodes into errors, for clients that hide notices.",
      nullptr, &is_strict, false, PGC_USERSET, 0, nullptr, nullptr, nullptr);
  DefineCustomIntVariable("carillon.survey_timeout",
                          "After this time, a refresh takes the columns from a sample.", nullptr,
                          &survey_timeout_ms, 0, 0, PG_INT32_MAX, PGC_USERSET, GUC_UNIT_MS, nullptr,
                          nullptr, nullptr);
  MarkGUCPrefixReserved("carillon");
}

bool PushesDown() {
  return pushes_down;
}
bool AllowsNear() {
  return allows_near;
}
bool IsStrict() {
  return is_strict;
}
int SurveyTimeoutMs() {
  return survey_timeout_ms;
}

}  // namespace carillon::postgres
