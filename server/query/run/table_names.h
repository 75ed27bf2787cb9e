#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "server/query/query_service.h"

// Decides whether a name in FROM stands for a bucket, a view, or an event type.
namespace carillon {

// The types of each bucket as of their last list. They serve only warnings, for which a query must
// not list them each time. Threads: any, at once.
class RecentTypes {
 public:
  struct Listed {
    std::vector<std::string> types;
    bool is_recent = false;  // a few seconds old at most, and no bucket was created since
  };

  Listed Get(const std::string& bucket, StateVersion state, Instant now);
  void Set(const std::string& bucket, StateVersion state, Instant now,
           std::vector<std::string> types);

 private:
  struct Entry {
    StateVersion state;
    Instant listed_at;
    std::vector<std::string> types;
  };

  std::mutex mutex_;
  std::map<std::string, Entry> buckets_;
};

// Returns a warning for each string that `source` compares with `type`, if its bucket has no such
// type, but one that differs by a letter and that `source` does not name. `has_matches`: some event
// has met its conditions. May block for a few seconds while the types are listed.
std::vector<std::string> WarningsOfMisspeltTypes(const NodeContext& parts,
                                                 const QueryRequest& request,
                                                 const CancelFlag& cancelled,
                                                 const sql::Query& source, bool has_matches);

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
  // Adds the nearest type to the statement's `error`, if that is about an unknown name.
  Status WithNearestType(const Status& error) const;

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
  std::map<std::string, std::string> nearest_types_;  // of unknown names
  std::vector<std::string> warnings_;
};

}  // namespace carillon
