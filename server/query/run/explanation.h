#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "query/result/partial.h"
#include "server/query/compute/compute_messages.h"

namespace carillon {

// The output of EXPLAIN: the seconds and chunks of a query, and the nodes that read them. Pure.
struct Explanation {
  struct Share {  // of one member
    std::uint64_t chunks = 0;
    std::uint64_t bytes = 0;  // of their values
    double seconds = 0;
    ComputeCounts read;
    bool failed = false;  // other nodes took over its chunks
  };
  std::uint64_t seconds = 0;           // that have events
  std::uint64_t chunks = 0;            // listed in them
  std::uint64_t skipped = 0;           // of the chunks: their keys show that no event matches
  std::uint64_t counted = 0;           // of the chunks: counted from the manifests
  std::uint64_t fetched = 0;           // of the chunks: read by the node that was asked
  std::uint64_t summed = 0;            // events that come from blocks of counts
  std::uint64_t kept = 0;              // hours and days of a view
  std::uint64_t unlisted = 0;          // hours that come from column files alone
  std::uint64_t unlisted_seconds = 0;  // the same, of hours that grow
  std::map<std::string, Share> shares;
  std::uint64_t fetched_bytes = 0;  // of the values that were really fetched

  // Formats the EXPLAIN text as a result with one column and a row for each line, as in PostgreSQL.
  sql::Result ToResult(const sql::Query& source) const;
};

}  // namespace carillon
