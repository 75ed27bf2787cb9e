// Which version a statement or an expression needs.
#include <algorithm>

#include "query/functions/functions.h"
#include "query/parser/parse_tree.h"
#include "query/parser/sql_select.h"
#include "query/plan/versions.h"
#include "query/values/time_text.h"

namespace carillon::sql {
namespace {

// Whether the WHERE of `select` compares columns with columns, as a subquery does with the outer
// row.
bool ComparesColumns(const Node& select, bool counts_equality) {
  return std::ranges::any_of(NodesWithin(select.Part("whereClause"), "A_Expr"),
                             [&](const Node& one) {
                               return (counts_equality || NamesOf(one, "name").back() != "=") &&
                                      !NodesWithin(one.Get("lexpr"), "ColumnRef").empty() &&
                                      !NodesWithin(one.Get("rexpr"), "ColumnRef").empty();
                             });
}

// Whether a subquery for a value takes the first row of a range. Version 0.5 can do that only if
// the value is the sort key.
bool TakesFirstRowOfRange(const Node& select) {
  const std::vector<Node> targets = select.List("targetList");
  const std::vector<Node> sorts = select.List("sortClause");
  if (!select.Has("limitCount") || targets.size() != 1 || sorts.empty()) return false;
  const Node key = sorts[0].Get("node");
  const Node value = targets[0].Get("val");
  const bool may_be_key = key.type == "A_Const" || key.Hash() == value.Hash() ||
                          NameOf(key) == NameOf(value) || NameOf(key) == targets[0].Text("name");
  return !may_be_key && ComparesColumns(select, false);
}

bool HasGroups(const Node& select) {
  return select.Has("groupClause") ||
         std::ranges::any_of(NodesWithin(select.Part("targetList"), "FuncCall"),
                             [](const Node& call) { return IsAggregate(NameOf(call)); });
}

// `node` itself, without the nodes within it. As types are unknown, it errs towards the newer one.
SqlVersion VersionOfNode(const Node& node) {
  if (node.type == "FuncCall") {
    const std::vector<Node> arguments = node.List("args");
    const bool formats_number = NameOf(node) == "to_char" && arguments.size() == 2 &&
                                IsNumberTemplate(arguments[1].Part("sval").Text("sval"));
    return VersionOfFunction(formats_number ? "to_char of a number" : NameOf(node));
  }
  SqlVersion version = kOldestSqlVersion;
  if (node.type == "ColumnRef") {
    for (const std::string& name : NamesOf(node, "fields")) {
      version = std::max(version, VersionOfColumn(name));
    }
  } else if (node.type == "TypeCast") {
    const Node argument = node.Get("arg");
    if (IsWrittenAsJson(node) && !IsWrittenAsJson(argument) && argument.type != "A_Const")
      version = 5;
  } else if (node.type == "RangeSubselect") {
    const Node select = node.Get("subquery");
    if (node.Flag("lateral") && ComparesColumns(select, true)) version = HasGroups(select) ? 7 : 6;
  } else if (node.Text("subLinkType") == "EXPR_SUBLINK") {
    if (SelectReader::IsOverArray(node) || TakesFirstRowOfRange(node.Get("subselect"))) version = 6;
  } else if (node.type == "A_Const") {
    const std::string_view zone = ZoneNameOf(node.Part("sval").Text("sval"));
    if (!zone.empty() && zone.find('%') == std::string_view::npos) version = 5;
  }
  return version;
}

SqlVersion VersionOfTree(simdjson::dom::element element) {
  SqlVersion version = kOldestSqlVersion;
  simdjson::dom::array list;
  if (element.get(list) == simdjson::SUCCESS) {
    for (const simdjson::dom::element one : list) version = std::max(version, VersionOfTree(one));
  }
  simdjson::dom::object object;
  if (element.get(object) != simdjson::SUCCESS) return version;
  for (const simdjson::dom::key_value_pair& member : object) {
    const Node node{.type = member.key,
                    .body = Node::Element(simdjson::dom::element(member.value))};
    version = std::max({version, VersionOfNode(node), VersionOfTree(member.value)});
  }
  return version;
}

// nullopt: `sql` has a syntax error.
std::optional<SqlVersion> VersionOfStatement(const std::string& sql) {
  constexpr std::int64_t kAnyNowUs = 1'800'000'000'000'000;
  if (const auto query = ParseSql(sql, {.now_us = kAnyNowUs}); query.ok()) {
    SqlVersion version = kOldestSqlVersion;
    for (const Query* one = query->get(); one != nullptr; one = one->inner.get()) {
      version = std::max(version, one->needs_version);
    }
    return version;
  }
  // A query with stages cannot be planned without its events, so its syntax tree decides.
  const ParseTree tree(sql);
  simdjson::dom::parser parser;
  simdjson::dom::element root;
  if (tree.result.error != nullptr ||
      parser.parse(std::string(tree.result.parse_tree)).get(root) != simdjson::SUCCESS) {
    return std::nullopt;
  }
  return VersionOfTree(root);
}

}  // namespace

SqlVersion VersionNeededBy(std::string_view text) {
  if (text.empty() || text.size() > kMaxSqlBytes) return kOldestSqlVersion;
  if (const std::optional<SqlVersion> version = VersionOfStatement(std::string(text)))
    return *version;
  return VersionOfStatement(fmt::format("SELECT {}\nFROM events", text))
      .value_or(kOldestSqlVersion);
}

}  // namespace carillon::sql
