#pragma once

#include <string>
#include <string_view>
#include <vector>

// Keeps secrets out of errors, which reach logs, statuses, and other users. Pure.
namespace carillon {

inline constexpr char kWithheldResponse[] =
    "the response is not shown, because it may quote a secret";

// Makes another server's response safe to quote in an error. Returns kWithheldResponse if it
// contains eight consecutive letters or digits of one of `secrets`, ignoring case and all other
// characters. Otherwise returns `response` unchanged.
std::string WithoutSecrets(std::string_view response, const std::vector<std::string_view>& secrets);

// The path and the query of a URL, which may hold a secret.
std::string_view SecretOfUrl(std::string_view url);
// A URL, even a malformed one, with "***" for its user, its password, and what follows its host.
std::string UrlWithoutSecrets(std::string_view url);

}  // namespace carillon
