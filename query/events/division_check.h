#pragma once

#include <string>
#include <vector>

#include "base/bytes.h"
#include "query/functions/warnings.h"
#include "query/plan/query.h"

namespace carillon::sql {

// Withdraws needless warnings about integer division. The parser warns of `ms / 1000` without
// seeing a value, but if the field has fractions, PostgreSQL keeps the fraction too. Pure; one
// caller at a time.
class DivisionCheck {
 public:
  // `source` is a SELECT that reads a bucket directly.
  explicit DivisionCheck(const Query& source);

  void Add(ByteSpan ndjson);
  // Whether further events need not be checked: every division that drew a warning, if it reads
  // fields, has already been seen with a fractional operand.
  bool is_done() const { return open_.empty(); }
  // Removes from `warnings` the warning of each division for which an event passed to Add had a
  // fraction in an operand's field. PostgreSQL would not truncate such a quotient either. A warning
  // stays if another division with the same warning text has had no fraction.
  void Withdraw(Warnings* warnings) const;

 private:
  struct Division {
    std::string warning;
    std::vector<FieldPath> fields;
  };

  std::vector<Division> open_;  // none of their fields had a fraction
  std::vector<std::string> needless_;
};

}  // namespace carillon::sql
