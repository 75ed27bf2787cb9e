#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "query/plan/query.h"

// Finds the expressions that look at an object, or at the whole event, only through members that
// the query names: IS NULL, count, ?, ?|, ?&, @>, <@, and jsonb_typeof. Pure.
namespace carillon::sql {

// A node in the tree of object members that a query's tests (?, @>, jsonb_typeof) name. The root
// has no name, and stands for the tested field or event. For example, `x @> '{"a":1}'` gives a root
// with the member "a", which has the constant 1. Whether a value is absent, null, or an object is
// always needed; the node lists what else the tests need of it.
struct WantedMember {
  std::string name;
  std::vector<WantedMember> members = {};  // if the value is an object
  std::vector<Expression> constants = {};  // scalars that the value is compared with
  bool needs_value = false;                // the value itself is needed, unless it is an object
};

// Finds where a query tests an object or the whole event in a way that needs only named members, as
// IS NULL, ?, and @> do. Columns can answer such tests. Threads: any may read it.
class MemberReads {
 public:
  // `query` must outlive this object.
  explicit MemberReads(const Query* query);

  // Whether the column reference `use` is read only by a test that needs just named members of an
  // object, such as IS NULL, ?, or @>. `use` must be a kSlot expression in the query, not a copy.
  bool Covers(const Expression& use) const { return uses_.contains(&use); }
  // The object members of input column `slot` that the query's tests need, combined over all
  // references for which Covers is true. Null: there is no such reference.
  const WantedMember* WantedOf(std::uint32_t slot) const;

 private:
  static constexpr std::size_t kMaxMembers = 100;  // of a query; further uses are not covered

  void Visit(const Expression& expression);
  void VisitCall(const Expression& call);
  WantedMember* AddMember(std::string_view name, WantedMember* object);
  void AddContained(const Value& part, WantedMember* whole);

  std::map<std::uint32_t, WantedMember> wanted_;
  std::set<const Expression*> uses_;
  std::size_t members_ = 0;
};

// Returns the fields whose columns can serve a query: those that it reads, and the object members
// that it names in tests such as ? and @>. A search of the whole event adds a path without names,
// which stands for all fields (NeedsColumn).
std::vector<FieldPath> FieldsInUse(const Query& source);

}  // namespace carillon::sql
