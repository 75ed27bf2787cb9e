#pragma once

#include <string>
#include <vector>

#include "base/bytes.h"
#include "query/values/value.h"

namespace carillon {

struct ParquetRows {
  Bytes file;
  std::vector<std::string>
      warnings;  // a sentence for each column that had to change, or has no type
};

// The result of a query as one Parquet file. Each column gets the type that holds all its values
// exactly, and is a string if no other type does. A name that occurs again gets a number. Pure.
//
// `kinds` is empty or has the Expression::kind of each column. A column of kDouble is a double
// unless that would round an integer. One without values gets the type of its kind, or Parquet's
// null type.
ParquetRows RowsAsParquet(const std::vector<std::string>& names,
                          const std::vector<std::vector<sql::Value>>& rows,
                          const std::vector<sql::Kind>& kinds = {});

}  // namespace carillon
