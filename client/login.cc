#include "client/login.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include <simdjson.h>

#include "base/text/json_writer.h"

namespace carillon {
namespace {

Status Assign(std::string_view key, simdjson::ondemand::value value, Profile* profile) {
  std::string* const text = key == "certs"      ? &profile->login.certs
                            : key == "user"     ? &profile->login.user
                            : key == "password" ? &profile->login.password
                            : key == "token"    ? &profile->login.token
                                                : nullptr;
  if (text != nullptr) {
    *text = std::string_view(value.get_string());
    return OkStatus();
  }
  if (key != "endpoints") return InvalidArgument("unknown key '{}'", key);
  for (auto endpoint : value.get_array()) {
    profile->endpoints.emplace_back(std::string_view(endpoint.get_string()));
  }
  return OkStatus();
}

StatusOr<Profile> ParseProfile(const std::filesystem::path& path) {
  Profile profile;
  try {
    simdjson::ondemand::parser parser;
    const simdjson::padded_string text = simdjson::padded_string::load(path.string());
    auto document = parser.iterate(text);
    for (auto field : document.get_object()) {
      const std::string key(std::string_view(field.unescaped_key()));
      RETURN_IF_ERROR(Assign(key, field.value(), &profile));
    }
  } catch (const simdjson::simdjson_error& error) {
    return InvalidArgument("{}", error.what());
  }
  std::string& certs = profile.login.certs;
  if (!certs.empty()) certs = path.parent_path() / certs;
  return profile;
}

std::string ToJson(const Profile& profile) {
  JsonWriter json;
  json.BeginObject().Key("endpoints").BeginArray();
  for (const std::string& endpoint : profile.endpoints) json.Text(endpoint);
  json.EndArray();
  const Login& login = profile.login;
  for (const auto& [key, text] : {std::pair("certs", &login.certs),
                                  {"user", &login.user},
                                  {"password", &login.password},
                                  {"token", &login.token}}) {
    if (!text->empty()) json.Field(key, *text);
  }
  return json.EndObject().Take() + "\n";
}

}  // namespace

std::string ProfilePath() {
  if (const char* path = std::getenv("CARILLON_PROFILE"); path != nullptr) return path;
  if (const char* folder = std::getenv("XDG_CONFIG_HOME"); folder != nullptr && *folder != '\0') {
    return std::string(folder) + "/carillon/profile.json";
  }
  const char* home = std::getenv("HOME");
  return home == nullptr ? "" : std::string(home) + "/.config/carillon/profile.json";
}

StatusOr<std::optional<Profile>> ReadProfile() {
  const std::filesystem::path path = ProfilePath();
  struct stat found {};
  if (path.empty() || ::stat(path.c_str(), &found) != 0) return std::nullopt;
  if ((found.st_mode & 077) != 0) {
    return FailedPrecondition("{0} is readable by other users: run chmod 600 {0}", path.string());
  }
  StatusOr<Profile> profile = ParseProfile(path);
  if (!profile.ok()) return Annotate(profile.status(), path.string());
  return std::optional(*std::move(profile));
}

Status WriteProfile(const Profile& profile) {
  const std::filesystem::path path = ProfilePath();
  if (path.empty()) return FailedPrecondition("cannot locate the profile: HOME is not set");
  std::error_code ignored;  // what is missing shows next
  std::filesystem::create_directories(path.parent_path(), ignored);
  std::string written = path.string() + ".XXXXXX";
  const int file = ::mkstemp(written.data());  // of mode 0600
  if (file < 0) return Unavailable("{}: {}", path.string(), std::strerror(errno));
  const std::string text = ToJson(profile);
  bool is_kept = ::write(file, text.data(), text.size()) == static_cast<ssize_t>(text.size()) &&
                 ::fsync(file) == 0;
  is_kept = ::close(file) == 0 && is_kept && ::rename(written.c_str(), path.c_str()) == 0;
  if (is_kept) return OkStatus();
  const Status status = Unavailable("{}: {}", path.string(), std::strerror(errno));
  ::unlink(written.c_str());
  return status;
}

}  // namespace carillon
