#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <simdjson.h>

namespace carillon {

// Reads the fields of a stored JSON object, and remembers whether a field was missing or had the
// wrong type (see ok()). The parser that produced `object` must outlive this reader. Pure.
class JsonFields {
 public:
  explicit JsonFields(simdjson::simdjson_result<simdjson::dom::element> object) : object_(object) {}
  explicit JsonFields(simdjson::dom::element object) : object_(simdjson::dom::element(object)) {}

  bool ok() const { return ok_; }

  template <typename T>
  T Get(const char* name) {
    return As<T>(object_[name]);
  }
  std::string Text(const char* name) { return std::string(Get<std::string_view>(name)); }
  std::uint64_t Number(const char* name) { return Get<std::uint64_t>(name); }
  // Whether the JSON object has the field `name`. Use it for fields that earlier releases did not
  // write.
  bool Has(const char* name) const { return object_[name].error() == simdjson::SUCCESS; }
  std::uint64_t NumberOrZero(const char* name) { return Has(name) ? Number(name) : 0; }

  // Returns the JSON field `name`, or `otherwise` if the field is missing or is not a T. Neither
  // case makes ok() false, so use this for optional fields.
  template <typename T>
  T GetOr(const char* name, T otherwise) const {
    T value{};
    return object_[name].get(value) == simdjson::SUCCESS ? value : otherwise;
  }

  std::vector<simdjson::dom::element> Elements(const char* name) {
    std::vector<simdjson::dom::element> elements;
    const auto array = Get<simdjson::dom::array>(name);
    if (!ok_) return elements;
    for (const simdjson::dom::element one : array) elements.push_back(one);
    return elements;
  }
  std::vector<std::string> Texts(const char* name) {
    std::vector<std::string> texts;
    for (const auto one : Elements(name)) texts.emplace_back(As<std::string_view>(one));
    return texts;
  }
  std::map<std::string, std::string> TextsByName(const char* name) {
    std::map<std::string, std::string> texts;
    const auto object = Get<simdjson::dom::object>(name);
    if (!ok_) return texts;
    for (const auto member : object) texts.emplace(member.key, As<std::string_view>(member.value));
    return texts;
  }

 private:
  template <typename T, typename Element>
  T As(const Element& element) {
    T value{};
    if (element.get(value) != simdjson::SUCCESS) ok_ = false;
    return value;
  }

  const simdjson::simdjson_result<simdjson::dom::element> object_;
  bool ok_ = true;
};

}  // namespace carillon
