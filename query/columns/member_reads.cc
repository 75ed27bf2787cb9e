#include "query/columns/member_reads.h"

#include <algorithm>

#include "query/columns/event_pattern.h"
#include "query/functions/functions.h"
#include "query/values/compound.h"

namespace carillon::sql {
namespace {

void AppendPaths(const WantedMember& object, FieldPath path, std::vector<FieldPath>* paths) {
  path.parts.emplace_back();
  for (const WantedMember& member : object.members) {
    path.parts.back() = member.name;
    if (member.members.empty()) paths->push_back(path);
    AppendPaths(member, path, paths);
  }
}

}  // namespace

MemberReads::MemberReads(const Query* query) {
  for (const Expression& condition : query->conditions) Visit(condition);
  for (const Expression& key : query->keys) Visit(key);
  for (const Aggregate& aggregate : query->aggregates) {
    if (aggregate.filter) Visit(*aggregate.filter);
    if (!aggregate.argument) continue;
    Visit(*aggregate.argument);
    if (aggregate.kind == AggregateKind::kCount && aggregate.argument->op == Op::kSlot) {
      wanted_.try_emplace(aggregate.argument->slot);
      uses_.insert(&*aggregate.argument);
    }
  }
  if (query->groups) return;
  for (const Output& output : query->outputs) Visit(output.value);
  for (const SortKey& key : query->order) Visit(key.value);
}

const WantedMember* MemberReads::WantedOf(std::uint32_t slot) const {
  const auto found = wanted_.find(slot);
  return found == wanted_.end() ? nullptr : &found->second;
}

void MemberReads::Visit(const Expression& expression) {
  for (const Expression& argument : expression.arguments) Visit(argument);
  if (expression.op == Op::kCall && !expression.arguments.empty()) VisitCall(expression);
  if (expression.op == Op::kIsNull && expression.arguments[0].op == Op::kSlot) {
    const Expression& use = expression.arguments[0];
    wanted_.try_emplace(use.slot);
    uses_.insert(&use);
  }
}

void MemberReads::VisitCall(const Expression& call) {
  const std::string_view name = call.function->name;
  const bool is_containment = name == "@>" || name == "<@";
  const bool is_typeof = name.ends_with("_typeof");
  const Expression& use = name == "<@" ? call.arguments.back() : call.arguments.front();
  const Expression& other = name == "<@" ? call.arguments.front() : call.arguments.back();
  const bool has_constant = (is_containment || name.starts_with('?')) && other.is_constant();
  if (use.op != Op::kSlot || (!is_typeof && !has_constant)) return;
  WantedMember* const wanted = &wanted_[use.slot];
  wanted->needs_value = true;
  if (is_containment) {
    AddContained(other.constant, wanted);
  } else if (name == "?") {
    AddMember(other.constant.text, wanted);
  } else if (!is_typeof) {
    Scratch texts;
    for (Members keys(other.constant, &texts); keys.Next();) AddMember(keys.value().text, wanted);
  }
  if (members_ <= kMaxMembers) uses_.insert(&use);
}

// Null: the query has too many.
WantedMember* MemberReads::AddMember(std::string_view name, WantedMember* object) {
  const auto found = std::ranges::find(object->members, name, &WantedMember::name);
  if (found != object->members.end()) return &*found;
  if (++members_ > kMaxMembers) return nullptr;
  object->members.push_back({.name = std::string(name)});
  return &object->members.back();
}

void MemberReads::AddContained(const Value& part, WantedMember* whole) {
  if (IsArray(part)) {
    whole->needs_value = true;
  } else if (!IsObject(part)) {
    whole->constants.push_back(Expression::Constant(part));
  } else {
    Scratch texts;
    for (Members members(part, &texts); members.Next();) {
      WantedMember* const member = AddMember(members.key(), whole);
      if (member != nullptr) AddContained(members.value(), member);
    }
  }
}

std::vector<FieldPath> FieldsInUse(const Query& source) {
  const MemberReads reads(&source);
  std::vector<FieldPath> paths;
  for (std::uint32_t slot = 0; slot < source.columns.size(); ++slot) {
    const Column& column = source.columns[slot];
    const bool is_field = column.source == Column::Source::kField;
    if (is_field) paths.push_back(column.path);
    const WantedMember* const wanted = reads.WantedOf(slot);
    if (wanted != nullptr && (is_field || column.source == Column::Source::kEvent)) {
      AppendPaths(*wanted, column.path, &paths);
    }
  }
  if (SearchingQuery::Of(source)) paths.emplace_back();
  return paths;
}

}  // namespace carillon::sql
