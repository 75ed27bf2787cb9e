#pragma once

#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "server/query/query_service.h"

// Decides whether a name in FROM stands for a bucket, a view, or an event type.
namespace carillon {

// The types of the bucket `events` as of a few seconds ago. They serve only a warning, for which a
// query of another bucket must not list them each time. Threads: any, at once.
class RecentTypes {
 public:
  // nullopt: the list is too old, or buckets may have been created since.
  std::optional<std::vector<std::string>> Get(StateVersion state, Instant now);
  void Set(StateVersion state, Instant now, std::vector<std::string> types);

 private:
  std::mutex mutex_;
  std::optional<StateVersion> state_;
  Instant listed_at_;
  std::vector<std::string> types_;
};

// Resolves the names of one statement, alike in all its attempts. One caller at a time.
class TableNames {
 public:
  // `parts` and `request` must outlive this object.
  TableNames(const NodeContext* parts, const QueryRequest* request, CancelFlag cancelled);

  // Implements sql::FindTypes. A caller who may not read the events finds no types. Blocks while
  // the types are listed. Errors: those of a query, and of NameRules::on_type.
  StatusOr<std::optional<sql::TypeTable>> FindTypes(const sql::TableName& from);

  // Adds the warnings about the names, and marks the answer if further types may exist.
  void AddTo(QueryAnswer* answer) const;

 private:
  Status CheckMayReadEvents() const;
  StatusOr<std::optional<sql::TypeTable>> LookUp(const std::string& name);
  StatusOr<std::optional<sql::TypeTable>> Resolve(const sql::TableName& from);
  void WarnOfHiddenType(const sql::TableName& from);
  void Warn(std::string text);

  const NodeContext* const parts_;
  const QueryRequest* const request_;
  const CancelFlag cancelled_;
  std::optional<std::vector<std::string>> types_;
  bool is_partial_ = false;
  std::vector<std::string> warnings_;
};

}  // namespace carillon
