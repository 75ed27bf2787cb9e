#include "server/query/run/complete_to.h"

#include <algorithm>
#include <map>

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include "base/model/completeness.h"
#include "base/model/settled.h"
#include "base/time/event_time.h"
#include "query/parser/sql_tokens.h"
#include "server/local/local_store.h"

namespace carillon {
namespace {

constexpr std::string_view kCompleteTo = "complete_to";

struct CompleteToCall {
  std::size_t begin = 0;
  std::size_t end = 0;
  std::string table;
};

// The parser refuses every other use of the function.
std::vector<CompleteToCall> FindCompleteToCalls(const std::string& text) {
  std::vector<CompleteToCall> calls;
  const std::string lower = absl::AsciiStrToLower(text);
  if (!lower.contains(kCompleteTo)) return calls;
  const std::vector<sql::SqlToken> tokens = sql::TokensOf(text);
  const auto at = [&](std::size_t i) {
    return std::string_view(text).substr(tokens[i].begin, tokens[i].end - tokens[i].begin);
  };
  for (std::size_t i = 0; i + 3 < tokens.size(); ++i) {
    const std::string_view table = at(i + 2);
    if (lower.substr(tokens[i].begin, at(i).size()) == kCompleteTo && at(i + 1) == "(" &&
        table.starts_with('\'') && at(i + 3) == ")") {
      calls.push_back({.begin = tokens[i].begin,
                       .end = tokens[i + 3].end,
                       .table = std::string(table.substr(1, table.size() - 2))});
    }
  }
  return calls;
}

StatusOr<std::string> BucketOfTable(const std::string& table, const QueryRequest& request) {
  const auto query = sql::ParseSql("SELECT 1 FROM " + table, {.find_types = request.find_types});
  if (!query.ok()) return InvalidArgument("complete_to: '{}' is no name of a table", table);
  std::string bucket = sql::SourceOf(**query).bucket;
  if (request.may_read) RETURN_IF_ERROR(request.may_read(bucket, ""));
  return bucket;
}

// As a reader of complete seconds would decide.
StatusOr<Epoch> FindNewestComplete(BucketStore* store, const std::string& bucket,
                                   bool allow_partial) {
  const std::uint64_t now = store->NowSeconds();
  ASSIGN_OR_RETURN(
      const SecondsAnswer page,
      store->ListSeconds(
          bucket, EpochsFrom(now - (2 * kWriterWaitSeconds), now + 1),
          {.allow_partial = allow_partial, .max_chunks = 1, .lost = LostChunks::kListed}));
  const Sealed sealed = SealedOf(page.watermarks, page.idle_dcs);
  const Epoch limit = std::max(sealed.limit, page.waited_to);
  Epoch newest(std::max<std::uint64_t>(limit.value(), 1) - 1);
  if (!sealed.has_live_writer()) newest = SettledTo(newest, now);
  return newest;
}

Status AddMissingWriters(BucketStore* store, const std::string& bucket, Epoch newest,
                         QueryRequest* request) {
  ASSIGN_OR_RETURN(
      const SecondsAnswer page,
      store->ListSeconds(
          bucket, EpochsFrom(0, newest.value() + 1),
          {.allow_partial = request->allow_partial, .max_chunks = 1, .lost = LostChunks::kListed}));
  for (const MissingWriter& writer : page.without) {
    request->missing_writers.push_back(
        {.cause = Shortfall::Cause::kMissingWriter,
         .bucket = bucket,
         .seconds = writer.seconds,
         .detail = fmt::format("these seconds lack the writer {}", writer.name)});
  }
  return OkStatus();
}

}  // namespace

Status BindCompleteTo(const NodeContext& parts, QueryRequest* request) {
  std::map<std::string, std::size_t> parameters;  // by bucket
  for (const CompleteToCall& call : FindCompleteToCalls(request->sql)) {
    ASSIGN_OR_RETURN(const std::string bucket, BucketOfTable(call.table, *request));
    if (!parameters.contains(bucket)) {
      ASSIGN_OR_RETURN(const Epoch newest,
                       FindNewestComplete(parts.store, bucket, request->allow_partial));
      RETURN_IF_ERROR(AddMissingWriters(parts.store, bucket, newest, request));
      const auto limit = static_cast<std::int64_t>(newest.value() + 1);
      request->parameters.push_back(sql::Value::Time((limit * kSecondUs) - 1));
      parameters[bucket] = request->parameters.size();
    }
    // Of the same length, so that an error names the right position.
    const std::size_t size = call.end - call.begin;
    request->sql.replace(call.begin, size, fmt::format(" ${:<{}}", parameters[bucket], size - 2));
  }
  return OkStatus();
}

}  // namespace carillon
