#include "feed/destination/aws_settings.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <map>
#include <sstream>

#include <simdjson.h>

namespace carillon {
namespace {

using Section = std::map<std::string, std::string>;

std::string_view Trim(std::string_view text) {
  constexpr std::string_view kSpace = " \t\r";
  const std::size_t first = text.find_first_not_of(kSpace);
  if (first == std::string_view::npos) return "";
  return text.substr(first, text.find_last_not_of(kSpace) - first + 1);
}

std::string LowerCase(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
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

// The keys of a profile in a file of Amazon's. Indented lines belong to the key before them.
Section ReadProfile(const std::string& file, const std::string& name) {
  Section section;
  std::istringstream lines(file);
  bool is_ours = false;
  for (std::string line; std::getline(lines, line);) {
    const std::string_view text = Trim(line);
    if (text.empty() || text[0] == '#' || text[0] == ';') continue;
    if (text[0] == '[') {
      is_ours = ProfileOf(text) == name;
      continue;
    }
    const std::size_t equals = text.find('=');
    if (!is_ours || equals == std::string_view::npos || line[0] == ' ' || line[0] == '\t') continue;
    section[LowerCase(Trim(text.substr(0, equals)))] = Trim(text.substr(equals + 1));
  }
  return section;
}

Status AskProcess(const AwsEnvironment& around, const std::string& command, AwsSettings* settings) {
  ASSIGN_OR_RETURN(const std::string answer, around.run(command));
  simdjson::dom::parser parser;
  const auto object = parser.parse(answer);
  std::string_view key_id;
  std::string_view secret;
  std::string_view token;
  if (object["AccessKeyId"].get(key_id) != simdjson::SUCCESS ||
      object["SecretAccessKey"].get(secret) != simdjson::SUCCESS) {
    return FailedPrecondition("credential_process '{}' returned no credentials", command);
  }
  if (object["SessionToken"].get(token) != simdjson::SUCCESS) token = "";  // only sessions have one
  settings->key_id = key_id;
  settings->secret = secret;
  settings->token = token;
  return OkStatus();
}

StatusOr<std::string> RunCommand(const std::string& command) {
  std::FILE* const from = ::popen(command.c_str(), "r");
  if (from == nullptr) return FailedPrecondition("cannot start '{}'", command);
  std::string output;
  char piece[4096];
  while (const std::size_t size = std::fread(piece, 1, sizeof piece, from)) {
    output.append(piece, size);
  }
  if (::pclose(from) != 0) return FailedPrecondition("'{}' failed", command);
  return output;
}

// What does not belong in a header, or leads to another place than was meant.
Status Check(const AwsSettings& settings) {
  for (const std::string* text : {&settings.key_id, &settings.secret, &settings.token,
                                  &settings.region, &settings.endpoint}) {
    const bool is_plain = std::all_of(text->begin(), text->end(),
                                      [](unsigned char c) { return c > ' ' && c < 0x7f; });
    if (!is_plain) {
      return FailedPrecondition("the S3 settings contain a space or a control character");
    }
  }
  const std::string& endpoint = settings.endpoint;
  if (endpoint.empty() || endpoint.starts_with("http://") || endpoint.starts_with("https://")) {
    return OkStatus();
  }
  return FailedPrecondition("the endpoint '{}' must begin with https:// or http://", endpoint);
}

// The credentials of a profile. NOT_FOUND: it has none.
Status FindCredentials(const AwsEnvironment& around, Section* found, AwsSettings* settings) {
  settings->key_id = (*found)["aws_access_key_id"];
  settings->secret = (*found)["aws_secret_access_key"];
  settings->token = (*found)["aws_session_token"];
  if (!settings->key_id.empty() && !settings->secret.empty()) return OkStatus();
  if (const std::string& command = (*found)["credential_process"]; !command.empty()) {
    return AskProcess(around, command, settings);
  }
  return NotFound("{}",
                  found->contains("role_arn") ? " (to use a role, set credential_process)" : "");
}

}  // namespace

StatusOr<AwsSettings> FindAwsSettings(const AwsEnvironment& around) {
  const auto first_of = [&](std::initializer_list<const char*> names) {
    for (const char* name : names) {
      if (std::string value = around.environment(name); !value.empty()) return value;
    }
    return std::string();
  };
  const std::string home = around.environment("HOME");
  const auto path_of = [&](const char* name, const char* usual) {
    const std::string path = first_of({name});
    if (path.starts_with("~/")) return home + path.substr(1);
    return path.empty() ? home + usual : path;
  };
  const std::string credentials_file = path_of("AWS_SHARED_CREDENTIALS_FILE", "/.aws/credentials");
  const std::string config_file = path_of("AWS_CONFIG_FILE", "/.aws/config");
  std::string profile = first_of({"AWS_PROFILE", "AWS_DEFAULT_PROFILE"});
  if (profile.empty()) profile = "default";
  Section found = ReadProfile(around.read_file(config_file), profile);
  for (auto& [key, value] : ReadProfile(around.read_file(credentials_file), profile)) {
    found[key] = value;
  }

  AwsSettings settings{.key_id = first_of({"AWS_ACCESS_KEY_ID"}),
                       .secret = first_of({"AWS_SECRET_ACCESS_KEY"}),
                       .token = first_of({"AWS_SESSION_TOKEN"}),
                       .region = first_of({"AWS_REGION", "AWS_DEFAULT_REGION"}),
                       .endpoint = first_of({"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}),
                       .ca_file = first_of({"AWS_CA_BUNDLE"})};
  if (settings.region.empty()) settings.region = found["region"];
  if (settings.region.empty()) settings.region = "us-east-1";
  if (settings.endpoint.empty()) settings.endpoint = found["endpoint_url"];
  if (settings.ca_file.empty()) settings.ca_file = found["ca_bundle"];
  if (settings.endpoint.empty() && found.contains("services")) {
    return FailedPrecondition("{}: the services setting is not supported: set AWS_ENDPOINT_URL_S3",
                              config_file);
  }
  if (settings.key_id.empty() != settings.secret.empty()) {
    return FailedPrecondition(
        "only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set: set both, or neither");
  }
  if (settings.key_id.empty()) {
    const Status status = FindCredentials(around, &found, &settings);
    if (status.code() == StatusCode::kNotFound) {
      return FailedPrecondition(
          "no credentials for S3: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or write them "
          "to {} under [{}]{}",
          credentials_file, profile, Message(status));
    }
    RETURN_IF_ERROR(status);
  }
  RETURN_IF_ERROR(Check(settings));
  return settings;
}

StatusOr<AwsSettings> FindAwsSettings() {
  return FindAwsSettings({.environment =
                              [](const char* name) {
                                const char* const value = std::getenv(name);
                                return std::string(value == nullptr ? "" : value);
                              },
                          .read_file =
                              [](const std::string& path) {
                                std::ifstream file(path);
                                std::stringstream text;
                                text << file.rdbuf();
                                return text.str();
                              },
                          .run = &RunCommand});
}

}  // namespace carillon
