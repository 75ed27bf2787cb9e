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
  // Whether no warning is left that a further event could show to be needless.
  bool is_done() const { return open_.empty(); }
  // Removes the warnings that the events so far have made needless.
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
