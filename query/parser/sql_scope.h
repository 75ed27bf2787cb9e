#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "query/stages/stages.h"

// Resolves a column name in a SELECT to a table of its FROM clause. One caller at a time.
//
// A bucket has no list of fields. So a name belongs to a table that is known to have such a column,
// or else to the only bucket. If several buckets could have the field, in a join or in a subquery
// and the query around it, the name belongs to the bucket whose events contain it (FieldFinder).
// An event type in FROM counts as a bucket of its own.
namespace carillon::sql {

struct NamedColumn {
  std::string_view name;
  Column::Source source;
};
// The columns that every bucket has.
inline constexpr NamedColumn kBuiltInColumns[] = {
    {"time", Column::Source::kTime},  {"epoch", Column::Source::kEpoch},
    {"dc", Column::Source::kDc},      {"cell", Column::Source::kCell},
    {"type", Column::Source::kType},  {"subtype", Column::Source::kSubtype},
    {"event", Column::Source::kEvent}};

// A table in the FROM clause of a SELECT. The expressions in `columns`, `synonyms`, and `order`
// refer to the input columns (Query::columns) of that SELECT.
struct Table {
  std::string name = {};
  bool is_bucket = false;                 // it has the built-in columns
  std::string bucket = {};                // it has the fields of this bucket's events
  std::vector<std::string> types = {};    // if not empty, only those of these types
  std::vector<Output> columns = {};       // of a SELECT or a function
  std::vector<Output> synonyms = {};      // further names, which `*` leaves out
  std::vector<std::string> merged = {};   // columns that USING has merged with another table's
  std::vector<std::string> leading = {};  // merged columns that `*` has before this table's
  std::vector<SortKey> order = {};        // of its rows, where no ORDER BY gives one

  const Output* Find(std::string_view column) const;
  // If this table, such as a subquery, has a JSON column named `event`, returns it; otherwise null.
  // A name that is not a column of the table refers to a field of that column.
  const Output* events() const;
  bool has_fields() const { return !bucket.empty() || events() != nullptr; }
};

class Scope {
 public:
  // Returns a finalized query that selects at least the events which the SELECT reads of a table.
  using RangeOfTable = std::function<Query(std::uint32_t table)>;

  // The query to which a name in a subquery belongs.
  struct Owner {
    enum class Side : std::uint8_t {
      kInner,
      kOuter,        // by the SQL alone
      kLikelyOuter,  // an outer table has the name, and the events of the subquery lack it
    };
    Side side = Side::kInner;
    std::string outer_table = {};  // one that has the name; may be set for kInner too
    bool is_doubtful = false;      // unread events could give the name to the other side
    bool may_stay_inside = false;  // where the subquery cannot use the outer row
  };

  // `outer` is the scope of the enclosing query if this SELECT is a subquery. Both pointers may be
  // null, and must outlive this object.
  Scope(Stages* stages, const Scope* outer, RangeOfTable range_of)
      : stages_(stages), outer_(outer), range_of_(std::move(range_of)) {}

  void CopyTablesOf(const Scope& other);
  // Set where the form of a subquery shows that its bare names are its own. TableOf then refuses no
  // name that is kLikelyOuter.
  void set_expects_own_names(bool expects) { expects_own_names_ = expects; }

  std::vector<Table>& tables() { return tables_; }
  // The columns that USING has merged from two tables.
  std::vector<Output>& merged() { return merged_; }

  // Returns the index of the table that `name` belongs to, and removes a qualifier from `name`.
  // nullopt: it is a column that JOIN ... USING has merged from two tables. INVALID_ARGUMENT: it is
  // in no table, is ambiguous, or belongs to an enclosing query.
  StatusOr<std::optional<std::uint32_t>> TableOf(FieldPath* name) const;
  StatusOr<Owner> OwnerOf(const FieldPath& name) const;
  // Call it for each name that the subquery takes from the outer query. Warns if the name could
  // belong to the subquery at another time.
  Status CheckOuterName(const FieldPath& name) const;
  // Whether a subquery or a function in FROM, or JOIN ... USING, yields a column called `name`. The
  // fields of a bucket's events do not count.
  bool HasColumn(std::string_view name) const;

 private:
  struct FoundField {
    std::uint32_t table;
    FieldPath name;
    Presence presence;
  };

  std::optional<std::uint32_t> TakeQualifier(FieldPath* name) const;
  std::vector<std::uint32_t> TablesWithColumn(const FieldPath& name) const;
  std::vector<std::uint32_t> TablesWithFields() const;
  StatusOr<bool> IsInNewest(std::uint32_t table, const FieldPath& name) const;
  StatusOr<Owner> OwnerBeside(const Scope& outer, const FieldPath& name) const;
  StatusOr<Presence> PresenceIn(std::uint32_t table, const FieldPath& name) const;
  StatusOr<Presence> PresenceInAny(const FieldPath& name) const;
  StatusOr<std::uint32_t> TableWithField(const FieldPath& name) const;
  Status CheckOwnName(const FieldPath& name) const;
  std::string QualifiedNames(const std::string& name, std::span<const std::uint32_t> tables) const;
  bool ReadsAllEventsOf(const Table& other) const;
  Status RefuseAsAmbiguous(const std::string& name, std::span<const std::uint32_t> tables) const;

  Stages* const stages_;
  const Scope* const outer_;
  const RangeOfTable range_of_;
  bool expects_own_names_ = false;
  mutable std::vector<FoundField> found_;  // a cache of PresenceIn
  std::vector<Table> tables_;
  std::vector<Output> merged_;
};

}  // namespace carillon::sql
