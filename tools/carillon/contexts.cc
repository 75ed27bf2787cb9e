#include "tools/carillon/contexts.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include "base/model/chunk_key.h"
#include "client/login.h"

namespace carillon {
namespace {

constexpr std::string_view kContextFilePrefix = "context-";

std::filesystem::path ContextDirectory() {
  return std::filesystem::path(ProfilePath()).parent_path() / "";
}

}  // namespace

std::string ContextNamedBy(const std::vector<std::string>& arguments) {
  const char* const variable = std::getenv(kContextVariable);
  std::string name = variable == nullptr ? "" : variable;
  const std::string joined = std::string(kContextFlag) + "=";
  for (std::size_t i = 0; i < arguments.size() && arguments[i] != "--"; ++i) {
    if (arguments[i].starts_with(joined)) name = arguments[i].substr(joined.size());
    if (arguments[i] == kContextFlag && i + 1 < arguments.size()) name = arguments[++i];
  }
  return name;
}

Status SelectContext(const std::string& name) {
  RETURN_IF_ERROR(CheckName("context", name));
  if (ProfilePath().empty()) return InvalidArgument("cannot locate contexts: HOME is not set");
  const std::string path = ContextDirectory() / fmt::format("{}{}.json", kContextFilePrefix, name);
  ::setenv("CARILLON_PROFILE", path.c_str(), 1);
  ::setenv(kContextVariable, name.c_str(), 1);
  for (const char* variable : {"CARILLON_ENDPOINT", "CARILLON_CERTS", "CARILLON_USER",
                               "CARILLON_TOKEN", "CARILLON_TOKEN_FILE"}) {
    ::unsetenv(variable);
  }
  return OkStatus();
}

std::vector<std::string> ContextNames() {
  std::vector<std::string> names;
  std::error_code error;  // without the directory there are none
  for (std::filesystem::directory_iterator file(ContextDirectory(), error), end;
       !error && file != end; file.increment(error)) {
    const std::string stem = file->path().stem();
    if (file->path().extension() != ".json" || !stem.starts_with(kContextFilePrefix)) continue;
    names.push_back(stem.substr(kContextFilePrefix.size()));
  }
  std::ranges::sort(names);
  return names;
}

}  // namespace carillon
