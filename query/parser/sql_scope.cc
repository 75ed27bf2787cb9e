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

}  // namespace

const Output* Table::Find(std::string_view column) const {
  const Output* const found = FindNamed(columns, column);
  return found != nullptr ? found : FindNamed(synonyms, column);
}

const Output* Table::events() const {
  const Output* const event = FindNamed(columns, "event");
  return event != nullptr && event->value.kind == Kind::kJson ? event : nullptr;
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

Status Scope::RefuseAsAmbiguous(const std::string& name,
                                std::span<const std::uint32_t> tables) const {
  std::vector<std::string> names;
  names.reserve(tables.size());
  for (const std::uint32_t i : tables) names.push_back(fmt::format("{}.{}", tables_[i].name, name));
  return InvalidArgument("{} may be in several tables: write {}", name, fmt::join(names, " or "));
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

// Those that may have it. A finished result has no sample.
StatusOr<std::vector<std::uint32_t>> Scope::TablesWithField(const FieldPath& name) const {
  std::vector<std::uint32_t> found;
  for (std::uint32_t i = 0; i < tables_.size(); ++i) {
    bool may_have = tables_[i].has_fields();
    if (!tables_[i].bucket.empty()) {
      ASSIGN_OR_RETURN(may_have, stages_->HasField(tables_[i].bucket, tables_[i].types, name));
    }
    if (may_have) found.push_back(i);
  }
  return found;
}

StatusOr<bool> Scope::IsOuter(const FieldPath& name) const {
  if (outer_ == nullptr) return false;
  FieldPath rest = name;
  if (TakeQualifier(&rest) || !TablesWithColumn(name).empty()) return false;
  const bool has_fields = std::ranges::any_of(tables_, &Table::has_fields);
  for (const Scope* outer = outer_; outer != nullptr; outer = outer->outer_) {
    if (outer->TakeQualifier(&rest)) return true;
    const bool has_column = !outer->TablesWithColumn(name).empty();
    const bool has_other_fields = std::ranges::any_of(outer->tables_, [&](const Table& table) {
      return table.has_fields() && (table.bucket.empty() || !ReadsAllEventsOf(table));
    });
    if (!has_column && !has_other_fields) continue;
    if (!has_fields) return true;
    ASSIGN_OR_RETURN(const auto own, TablesWithField(name));
    if (!own.empty()) return false;
    ASSIGN_OR_RETURN(const auto others, outer->TablesWithField(name));
    if (has_column || !others.empty()) return true;
  }
  return false;
}

StatusOr<std::optional<std::uint32_t>> Scope::TableOf(FieldPath* name) const {
  const std::string text = fmt::format("{}", fmt::join(name->parts, "."));
  ASSIGN_OR_RETURN(const bool is_outer, IsOuter(*name));
  if (is_outer) {
    Status refusal = InvalidArgument(
        "{} is a column of the outer query, which only EXISTS and a subquery for one value can "
        "use, by comparing it with a value of their own (use carillon psql for this){}",
        text,
        name->parts.size() > 1 ? "" : "; a field of the subquery needs the name of its table");
    return WithReason(std::move(refusal), ErrorReason::kOuterColumn);
  }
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
    for (std::uint32_t i = 0; i < tables_.size(); ++i) {
      if (tables_[i].has_fields()) found.push_back(i);
    }
    if (found.empty()) return InvalidArgument("no table in FROM has a column {}", text);
    if (found.size() > 1) {
      ASSIGN_OR_RETURN(found, TablesWithField(*name));
    }
  }
  if (found.size() == 1) return std::optional(found[0]);
  if (!found.empty()) return RefuseAsAmbiguous(text, found);
  return InvalidArgument(
      "no table in FROM has the field {} in its newest events: if older events have it, write "
      "the table's name before it",
      text);
}

}  // namespace carillon::sql
