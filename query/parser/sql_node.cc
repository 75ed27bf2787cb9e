// Nodes of the parse tree.
#include <algorithm>

#include <re2/re2.h>

#include "base/hash.h"
#include "base/reason.h"
#include "query/parser/sql_reader.h"

namespace carillon::sql {
namespace {

void NoteLocations(simdjson::dom::element element, int* least) {
  simdjson::dom::array list;
  if (element.get(list) == simdjson::SUCCESS) {
    for (const simdjson::dom::element one : list) NoteLocations(one, least);
  }
  simdjson::dom::object object;
  if (element.get(object) != simdjson::SUCCESS) return;
  for (const simdjson::dom::key_value_pair& member : object) {
    std::int64_t at = -1;
    if (member.key != "location" || member.value.get(at) != simdjson::SUCCESS) {
      NoteLocations(member.value, least);
    } else if (at >= 0 && (*least < 0 || at < *least)) {
      *least = static_cast<int>(at);
    }
  }
}

void NoteNodes(simdjson::dom::element element, std::string_view type, bool with_subqueries,
               std::vector<Node>* nodes) {
  simdjson::dom::array list;
  if (element.get(list) == simdjson::SUCCESS) {
    for (const simdjson::dom::element one : list) NoteNodes(one, type, with_subqueries, nodes);
  }
  simdjson::dom::object object;
  if (element.get(object) != simdjson::SUCCESS) return;
  for (const simdjson::dom::key_value_pair& member : object) {
    if (member.key == type) {
      nodes->push_back(
          {.type = member.key, .body = Node::Element(simdjson::dom::element(member.value))});
    } else if (with_subqueries || member.key != "subselect") {
      NoteNodes(member.value, type, with_subqueries, nodes);
    }
  }
}

}  // namespace

Node Node::Of(const Element& element) {
  simdjson::dom::object object;
  if (element.get(object) != simdjson::SUCCESS || object.size() == 0) return {};
  const simdjson::dom::key_value_pair only = *object.begin();
  return {.type = only.key, .body = Element(simdjson::dom::element(only.value))};
}

std::vector<Node> Node::List(const char* member) const {
  std::vector<Node> nodes;
  simdjson::dom::array list;
  if (body[member].get(list) != simdjson::SUCCESS) return nodes;
  nodes.reserve(list.size());
  for (const simdjson::dom::element element : list) {
    nodes.push_back(Of(Element(simdjson::dom::element(element))));
  }
  return nodes;
}

std::string_view Node::Text(const char* member) const {
  std::string_view text;
  return body[member].get(text) == simdjson::SUCCESS ? text : std::string_view();
}
std::int64_t Node::Number(const char* member, std::int64_t otherwise) const {
  std::int64_t number = 0;
  return body[member].get(number) == simdjson::SUCCESS ? number : otherwise;
}
bool Node::Flag(const char* member) const {
  bool flag = false;
  return body[member].get(flag) == simdjson::SUCCESS && flag;
}

std::uint32_t Node::Hash() const {
  static const auto* const location = new re2::RE2(R"("location":-?\d+)");
  simdjson::dom::element element;
  if (Element(body).get(element) != simdjson::SUCCESS) return 0;
  std::string json = simdjson::minify(element);
  re2::RE2::GlobalReplace(&json, *location, "");
  return static_cast<std::uint32_t>(Hash64(json));
}

int Node::FirstLocation() const {
  int least = -1;
  if (body.error() == simdjson::SUCCESS) NoteLocations(body.value_unsafe(), &least);
  return least;
}

std::vector<Node> NodesWithin(const Node& node, std::string_view type, bool with_subqueries) {
  if (node.type == type) return {node};
  std::vector<Node> nodes;
  if (node.body.error() == simdjson::SUCCESS)
    NoteNodes(node.body.value_unsafe(), type, with_subqueries, &nodes);
  return nodes;
}

Status RefuseAt(std::string_view sql, int location, std::string_view why) {
  if (location < 0) return InvalidArgument("{}", why);
  const std::size_t at = std::min(static_cast<std::size_t>(location), sql.size());
  return WithFacts(
      InvalidArgument("{}, at character {}: {}", why, at + 1, WholeText(sql.substr(at, 30))),
      {.sql_position = at + 1, .subject = std::string(why)});
}

std::vector<std::string> NamesOf(const Node& node, const char* member) {
  std::vector<std::string> names;
  for (const Node& name : node.List(member)) names.emplace_back(name.Text("sval"));
  return names;
}

}  // namespace carillon::sql
