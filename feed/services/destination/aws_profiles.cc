#include "feed/services/destination/aws_profiles.h"

#include <sstream>
#include <string_view>

#include <fmt/format.h>

#include "base/text/ascii.h"
#include "base/text/split.h"

namespace carillon {
namespace {

std::string_view Trim(std::string_view text) {
  return TrimAny(text, " \t\r");
}

std::string LowerCase(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = AsciiLower(c);
  return lower;
}

// "x" of [x], [profile x], and [profile "x"].
std::string ProfileOf(std::string_view section) {
  section = Trim(section.substr(1, section.find(']') - 1));
  constexpr std::string_view kProfile = "profile";
  const bool has_word = section.starts_with(kProfile) && section.size() > kProfile.size() &&
                        (section[kProfile.size()] == ' ' || section[kProfile.size()] == '\t');
  if (has_word) section = Trim(section.substr(kProfile.size()));
  const bool is_quoted = section.size() >= 2 && section.front() == '"' && section.back() == '"';
  return std::string(is_quoted ? section.substr(1, section.size() - 2) : section);
}

// Adds the keys of the section `name`.
void ReadSection(const std::string& file, const std::string& name, AwsSection* section) {
  std::istringstream lines(file);
  bool is_ours = false;
  std::string parent;  // of the lines that are indented further than its own
  std::size_t parent_indent = 0;
  for (std::string line; std::getline(lines, line);) {
    const std::string_view text = Trim(line);
    if (text.empty() || text[0] == '#' || text[0] == ';') continue;
    if (text[0] == '[') {
      is_ours = ProfileOf(text) == name;
      parent.clear();
      continue;
    }
    const std::size_t equals = text.find_first_of("=:");
    if (!is_ours || equals == std::string_view::npos) continue;
    const std::string key = LowerCase(Trim(text.substr(0, equals)));
    const std::size_t indent = line.find_first_not_of(" \t");
    const bool is_nested = !parent.empty() && indent > parent_indent;
    section->keys[is_nested ? fmt::format("{}.{}", parent, key) : key] =
        Trim(text.substr(equals + 1));
    if (is_nested) continue;
    parent = key;
    parent_indent = indent;
  }
}

}  // namespace

std::string AwsSection::operator[](const std::string& key) const {
  const auto found = keys.find(key);
  return found == keys.end() ? "" : found->second;
}

AwsProfiles::AwsProfiles(const AwsEnvironment* around) : around_(around) {
  const std::string home = around->environment("HOME");
  const auto path_of = [&](const char* variable, const char* usual) {
    const std::string path = around->environment(variable);
    if (path.starts_with("~/")) return home + path.substr(1);
    return path.empty() ? home + usual : path;
  };
  credentials_file_ = path_of("AWS_SHARED_CREDENTIALS_FILE", "/.aws/credentials");
  config_file_ = path_of("AWS_CONFIG_FILE", "/.aws/config");
  current_ = Setting({"AWS_PROFILE", "AWS_DEFAULT_PROFILE"});
  if (current_.empty()) current_ = "default";
  credentials_ = around->read_file(credentials_file_);
  config_ = around->read_file(config_file_);
}

AwsSection AwsProfiles::Profile(const std::string& name) const {
  AwsSection section;
  ReadSection(config_, name, &section);
  ReadSection(credentials_, name, &section);
  return section;
}

std::string AwsProfiles::Setting(std::initializer_list<const char*> variables,
                                 const char* key) const {
  for (const char* variable : variables) {
    if (std::string value = around_->environment(variable); !value.empty()) return value;
  }
  return *key == '\0' ? "" : Profile(current_)[key];
}

std::string AwsProfiles::Endpoint(const std::string& service, const char* variable) const {
  if (std::string url = Setting({variable, "AWS_ENDPOINT_URL"}); !url.empty()) return url;
  const AwsSection profile = Profile(current_);
  AwsSection services;
  ReadSection(config_, "services " + profile["services"], &services);
  const std::string url = services[service + ".endpoint_url"];
  return url.empty() ? profile["endpoint_url"] : url;
}

}  // namespace carillon
