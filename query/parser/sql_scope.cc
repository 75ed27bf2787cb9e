#include "query/parser/sql_scope.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "base/reason.h"

namespace carillon::sql {
namespace {

bool IsBuiltIn(const FieldPath& name) {
  return (name.parts.size() == 1 || name.parts[0] == "event") &&
         std::ranges::find(kBuiltInColumns, name.parts[0], &NamedColumn::name) !=
             std::end(kBuiltInColumns);
}

const Output* FindNamed(const std::vector<Output>& outputs, std::string_view name) {
  const auto found = std::ranges::find(outputs, name, &Output::name);
  return found == outputs.end() ? nullptr : &*found;
}

std::string DottedTextOf(const FieldPath& name) {
  return fmt::format("{}", fmt::join(name.parts, "."));
}

}  // namespace

const Output* Table::Find(std::string_view column) const {
  const Output* const found = FindNamed(columns, column);
  return found != nullptr ? found : FindNamed(synonyms, column);
}

const Output* Table::events() const {
  const Output* const event = FindNamed(columns, "event");
  return event != nullptr && event->value.kind == Kind::kJson ? event : nullptr;
}

void Scope::CopyTablesOf(const Scope& other) {
  tables_ = other.tables_;
  merged_ = other.merged_;
}

bool Scope::HasColumn(std::string_view name) const {
  return FindNamed(merged_, name) != nullptr ||
         std::ranges::any_of(tables_,
                             [&](const Table& table) { return table.Find(name) != nullptr; });
}

bool Scope::ReadsAllEventsOf(const Table& other) const {
  return std::ranges::any_of(tables_, [&](const Table& table) {
    return table.bucket == other.bucket && (table.types.empty() || table.types == other.types);
  });
}

std::string Scope::QualifiedNames(const std::string& name,
                                  std::span<const std::uint32_t> tables) const {
  std::vector<std::string> names;
  names.reserve(tables.size());
  for (const std::uint32_t i : tables) names.push_back(fmt::format("{}.{}", tables_[i].name, name));
  return fmt::format("{}", fmt::join(names, " or "));
}

Status Scope::RefuseAsAmbiguous(const std::string& name,
                                std::span<const std::uint32_t> tables) const {
  return InvalidArgument("{} may be in several tables: write {}", name,
                         QualifiedNames(name, tables));
}

std::optional<std::uint32_t> Scope::TakeQualifier(FieldPath* name) const {
  std::vector<std::string>& parts = name->parts;
  // "public"."events"."page", as some tools write it.
  for (std::size_t at = parts.size() > 2 && parts[0] == "public" ? 2 : 1; at > 0; --at) {
    const auto table = std::ranges::find(tables_, parts[at - 1], &Table::name);
    if (parts.size() == at || table == tables_.end()) continue;
    parts.erase(parts.begin(), parts.begin() + static_cast<std::ptrdiff_t>(at));
    return static_cast<std::uint32_t>(table - tables_.begin());
  }
  return std::nullopt;
}

std::vector<std::uint32_t> Scope::TablesWithColumn(const FieldPath& name) const {
  std::vector<std::uint32_t> found;
  for (std::uint32_t i = 0; i < tables_.size(); ++i) {
    const Table& table = tables_[i];
    if (table.is_bucket ? IsBuiltIn(name) : table.Find(name.parts[0]) != nullptr)
      found.push_back(i);
  }
  return found;
}

std::vector<std::uint32_t> Scope::TablesWithFields() const {
  std::vector<std::uint32_t> found;
  for (std::uint32_t i = 0; i < tables_.size(); ++i) {
    if (tables_[i].has_fields()) found.push_back(i);
  }
  return found;
}

// A finished result is not searched, and counts as having every field.
StatusOr<bool> Scope::IsInNewest(std::uint32_t table, const FieldPath& name) const {
  const Table& of = tables_[table];
  if (of.bucket.empty()) return true;
  return stages_->fields()->IsInNewest({of.bucket, of.types}, name);
}

StatusOr<Presence> Scope::PresenceIn(std::uint32_t table, const FieldPath& name) const {
  const Table& of = tables_[table];
  if (of.bucket.empty()) return Presence::kPresent;
  for (const FoundField& found : found_) {
    if (found.table == table && found.name == name) return found.presence;
  }
  ASSIGN_OR_RETURN(const Presence presence,
                   stages_->fields()->Find(
                       {of.bucket, of.types}, [&] { return range_of_(table); }, name));
  found_.push_back({.table = table, .name = name, .presence = presence});
  return presence;
}

// Of the tables that are buckets.
StatusOr<Presence> Scope::PresenceInAny(const FieldPath& name) const {
  Presence in_any = Presence::kAbsent;
  for (const std::uint32_t table : TablesWithFields()) {
    if (tables_[table].bucket.empty()) continue;
    ASSIGN_OR_RETURN(const Presence presence, PresenceIn(table, name));
    if (presence == Presence::kPresent) return presence;
    in_any = std::max(in_any, presence);
  }
  return in_any;
}

// Compares this scope with one around it. Returns a default Owner if that one has no claim.
StatusOr<Scope::Owner> Scope::OwnerBeside(const Scope& outer, const FieldPath& name) const {
  using enum Owner::Side;
  const std::vector<std::uint32_t> with_column = outer.TablesWithColumn(name);
  std::vector<std::uint32_t> others = outer.TablesWithFields();
  std::erase_if(others, [&](std::uint32_t i) {
    return !outer.tables_[i].bucket.empty() && ReadsAllEventsOf(outer.tables_[i]);
  });
  if (with_column.empty() && others.empty()) return Owner();
  if (TablesWithFields().empty()) return Owner{.side = kOuter};
  ASSIGN_OR_RETURN(const Presence inside, PresenceInAny(name));
  if (inside == Presence::kPresent) return Owner();
  const bool has_result = std::ranges::any_of(
      tables_, [](const Table& table) { return table.has_fields() && table.bucket.empty(); });
  const Owner::Side side = has_result ? kInner : kLikelyOuter;
  const bool is_absent = inside == Presence::kAbsent && !has_result;
  if (!with_column.empty()) {
    const Table& table = outer.tables_[with_column[0]];
    // A column with a type, such as that of a series, does not come from a field of events.
    const Output* const column = table.Find(name.parts[0]);
    const bool is_of_field = column != nullptr && column->value.kind == Kind::kNull;
    return Owner{.side = side,
                 .outer_table = table.name,
                 .is_doubtful = has_result || (is_of_field && !is_absent)};
  }
  for (const std::uint32_t i : others) {
    // A field that is rare in both tables stays inside, unless it is known to be absent there.
    ASSIGN_OR_RETURN(const bool is_common, outer.IsInNewest(i, name));
    bool is_outside = is_common;
    if (is_absent) {
      ASSIGN_OR_RETURN(const Presence outside, outer.PresenceIn(i, name));
      is_outside = outside == Presence::kPresent;
    }
    if (!is_outside) continue;
    // What a release answered is not refused: none saw a rare field of the outer table, and in
    // 0.5.0 a type has all fields of its bucket.
    const Table& table = outer.tables_[i];
    const bool shares_bucket =
        !table.bucket.empty() && std::ranges::count(tables_, table.bucket, &Table::bucket) > 0;
    return Owner{.side = side,
                 .outer_table = table.name,
                 .is_doubtful = !is_absent,
                 .may_stay_inside = !is_absent || !is_common || shares_bucket};
  }
  return Owner();
}

StatusOr<Scope::Owner> Scope::OwnerOf(const FieldPath& name) const {
  if (outer_ == nullptr) return Owner();
  FieldPath rest = name;
  if (TakeQualifier(&rest) || !TablesWithColumn(name).empty()) return Owner();
  for (const Scope* outer = outer_; outer != nullptr; outer = outer->outer_) {
    if (outer->TakeQualifier(&rest)) return Owner{.side = Owner::Side::kOuter};
    ASSIGN_OR_RETURN(Owner owner, OwnerBeside(*outer, name));
    if (owner.side != Owner::Side::kInner || owner.is_doubtful) return owner;
  }
  return Owner();
}

Status Scope::CheckOuterName(const FieldPath& name) const {
  ASSIGN_OR_RETURN(const Owner owner, OwnerOf(name));
  if (!owner.is_doubtful) return OkStatus();
  const std::string text = DottedTextOf(name);
  stages_->Warn(fmt::format(
      "{0} is taken from the outer query, but unread events of the subquery's table may have the "
      "field: write {1}.{0} or {2}",
      text, owner.outer_table, QualifiedNames(text, TablesWithFields())));
  return OkStatus();
}

// A subquery cannot use the outer row here. A field that its events merely lack stays its own, so
// that the statement does not fail in a quiet hour.
Status Scope::CheckOwnName(const FieldPath& name) const {
  using enum Owner::Side;
  ASSIGN_OR_RETURN(const Owner owner, OwnerOf(name));
  if (owner.side == kInner && (!owner.is_doubtful || expects_own_names_)) return OkStatus();
  const std::string text = DottedTextOf(name);
  if (owner.side == kInner ||
      (owner.side == kLikelyOuter && (owner.may_stay_inside || expects_own_names_))) {
    stages_->Warn(fmt::format(
        "{0} is read as a field of the subquery, whose events may lack it: write {1} for that "
        "field, or {2}.{0} for the outer query's",
        text, QualifiedNames(text, TablesWithFields()), owner.outer_table));
    return OkStatus();
  }
  Status refusal = InvalidArgument(
      "{} is a column of the outer query, which only LATERAL, EXISTS, and a subquery for one value "
      "can use, outside of their FROM (use carillon psql for this){}",
      text, name.parts.size() > 1 ? "" : "; a field of either query needs the name of its table");
  return WithReason(std::move(refusal), ErrorReason::kOuterColumn);
}

// Chooses among several tables with fields. If the newest events of only one table have the field,
// releases have taken that table. So the older events of another table cause only a warning.
StatusOr<std::uint32_t> Scope::TableWithField(const FieldPath& name) const {
  const std::string text = DottedTextOf(name);
  const std::vector<std::uint32_t> all = TablesWithFields();
  if (stages_ == nullptr) return RefuseAsAmbiguous(text, all);
  std::vector<std::uint32_t> newest;
  std::vector<std::uint32_t> present;
  std::vector<std::uint32_t> possible;
  for (const std::uint32_t i : all) {
    ASSIGN_OR_RETURN(const bool is_in_newest, IsInNewest(i, name));
    ASSIGN_OR_RETURN(const Presence presence, PresenceIn(i, name));
    if (is_in_newest) newest.push_back(i);
    if (presence == Presence::kPresent) present.push_back(i);
    if (presence == Presence::kPresent || presence == Presence::kUnknown) possible.push_back(i);
  }
  if (possible.empty()) {  // it is null in any table, and gets the warning of an unknown field
    for (const std::uint32_t i : all) {
      ASSIGN_OR_RETURN(const Presence presence, PresenceIn(i, name));
      if (presence == Presence::kNotInRange) return i;
    }
    return InvalidArgument("no table in FROM has the field {}", text);
  }
  const auto& best = !newest.empty() ? newest : !present.empty() ? present : possible;
  if (best.size() > 1) return RefuseAsAmbiguous(text, best);
  if (possible.size() > 1) {
    stages_->Warn(fmt::format("{} is taken from {}, but may be in several tables: write {}", text,
                              tables_[best[0]].name, QualifiedNames(text, possible)));
  }
  return best[0];
}

StatusOr<std::optional<std::uint32_t>> Scope::TableOf(FieldPath* name) const {
  const std::string text = DottedTextOf(*name);
  RETURN_IF_ERROR(CheckOwnName(*name));
  if (const std::optional<std::uint32_t> table = TakeQualifier(name)) return table;
  if (tables_.empty()) return InvalidArgument("FROM is missing: SELECT ... FROM events");
  if (FindNamed(merged_, name->parts[0]) != nullptr) return std::optional<std::uint32_t>();
  if (tables_.size() == 1) return std::optional<std::uint32_t>(0);
  std::vector<std::uint32_t> found = TablesWithColumn(*name);
  const auto has_bucket = [this](std::uint32_t i) { return !tables_[i].bucket.empty(); };
  if (found.size() > 1 && IsBuiltIn(*name) && std::ranges::all_of(found, has_bucket)) {
    // In a join of buckets, `time` and its like are those of `events`.
    const auto is_other = [this](std::uint32_t i) { return tables_[i].bucket != kBucketOfEvents; };
    if (!std::ranges::all_of(found, is_other)) std::erase_if(found, is_other);
  } else if (found.empty()) {
    if (std::ranges::find(tables_, text, &Table::name) != tables_.end()) {
      return InvalidArgument("{} is a table, not a column: name one of its columns", text);
    }
    found = TablesWithFields();
    if (found.empty()) return InvalidArgument("no table in FROM has a column {}", text);
    if (found.size() > 1) {
      ASSIGN_OR_RETURN(const std::uint32_t table, TableWithField(*name));
      found = {table};
    }
  }
  if (found.size() == 1) return std::optional(found[0]);
  return RefuseAsAmbiguous(text, found);
}

}  // namespace carillon::sql
