#include "feed/jobs/deletion_check.h"

#include "base/time/moment.h"
#include "query/events/condition_check.h"

namespace carillon {
namespace {

// Besides whole dates: 2026, 202612, and 2026122514, unless that second is about to come.
Status CheckBound(std::string_view field, Epoch bound, WallTime now) {
  constexpr std::uint64_t kYearSeconds = std::uint64_t{366} * 86'400;
  const std::string digits = std::to_string(bound.value());
  const bool is_far_ahead = bound.value() > WallSeconds(now) + kYearSeconds;
  const bool is_date = IsDateWithoutDashes(digits) ||
                       (digits.size() == 4 && IsDateWithoutDashes(digits + "0101")) ||
                       (digits.size() == 6 && IsDateWithoutDashes(digits + "01")) ||
                       (digits.size() == 10 && is_far_ahead && IsDateWithoutDashes(digits + "00"));
  return is_date ? AmbiguousTime(field, digits) : OkStatus();
}

Status CheckNotEmpty(std::string_view field, const std::optional<std::string>& value) {
  if (!value || value->find_first_not_of(" \t\r\n") != std::string::npos) return OkStatus();
  return InvalidArgument(
      "'{}' is given and empty, perhaps by a variable that is not set: {}", field,
      field == "subtype" ? "for the events without a subtype, use the condition \"subtype = ''\""
                         : "give it a value, or leave it out");
}

}  // namespace

Status CheckDeletion(const DeletionRequest& request) {
  RETURN_IF_ERROR(CheckName("bucket", request.bucket));
  RETURN_IF_ERROR(CheckBound("from", request.range.first, request.now));
  RETURN_IF_ERROR(CheckBound("to", request.range.limit, request.now));
  if (request.range.first >= request.range.limit) {
    return InvalidArgument("the range is empty: from {} to {}", request.range.first,
                           request.range.limit);
  }
  if (request.range.limit > kEveryEpoch.limit) {
    return InvalidArgument("to {} is above {}: expected seconds, not milliseconds",
                           request.range.limit, kMaxEpoch);
  }
  const DeletionFilter& filter = request.filter;
  RETURN_IF_ERROR(CheckNotEmpty("dc", filter.dc));
  RETURN_IF_ERROR(CheckNotEmpty("cell", filter.cell));
  RETURN_IF_ERROR(CheckNotEmpty("type", filter.type));
  RETURN_IF_ERROR(CheckNotEmpty("subtype", filter.subtype));
  RETURN_IF_ERROR(CheckNotEmpty("where", request.where));
  if (filter.dc) RETURN_IF_ERROR(CheckName("dc", *filter.dc));
  if (filter.cell) RETURN_IF_ERROR(CheckName("cell", *filter.cell));
  if (filter.type) RETURN_IF_ERROR(CheckNameList("type", *filter.type));
  if (filter.subtype) RETURN_IF_ERROR(CheckNameList("subtype", *filter.subtype));
  return request.where ? CheckDeletionCondition(*request.where, request.now) : OkStatus();
}

}  // namespace carillon
