#include <set>
#include <string>

#include <absl/strings/ascii.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <yaml-cpp/yaml.h>

#include "server/http/router.h"

namespace carillon {
namespace {

// "POST /v1/groups/{}/take", with " and a body" if the route takes one.
std::string RouteSignature(std::string_view method, std::string_view path, bool has_body) {
  return fmt::format("{} {}{}", method, path, has_body ? " and a body" : "");
}

TEST(OpenApiTest, DescribesEveryRouteAndNoOther) {
  std::set<std::string> served;
  for (const HttpRoute& route : NodeRoutes()) {
    if (route.name == "web") continue;
    const bool has_parameter = route.path.size() > 1 && route.path.ends_with('/');
    const std::string path =
        fmt::format("{}{}{}", route.path, has_parameter ? "{}" : "", route.action);
    served.insert(RouteSignature(route.method, path, route.max_body_bytes > 0));
  }
  std::set<std::string> described;
  const YAML::Node file = YAML::LoadFile("docs/openapi.yaml");
  for (const auto& item : file["paths"]) {
    auto path = item.first.as<std::string>();
    if (const std::size_t open = path.find('{'); open != std::string::npos) {
      path.erase(open + 1, path.rfind('}') - open - 1);  // it may have several segments
    }
    for (const auto& operation : item.second) {
      described.insert(RouteSignature(absl::AsciiStrToUpper(operation.first.as<std::string>()),
                                      path, operation.second["requestBody"].IsDefined()));
    }
  }
  EXPECT_THAT(described, testing::ContainerEq(served));
}

}  // namespace
}  // namespace carillon
