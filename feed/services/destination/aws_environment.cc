#include "feed/services/destination/aws_environment.h"

#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

#include "base/check.h"
#include "feed/services/destination/aws_request.h"
#include "feed/services/destination/command_output.h"

namespace carillon {
namespace {

constexpr std::size_t kMaxReplyBytes = 64 << 10;
constexpr Duration kLocalTimeout = std::chrono::seconds(5);
constexpr Duration kStsTimeout = std::chrono::seconds(20);
constexpr Duration kCommandTimeout = std::chrono::seconds(30);
// At a terminal, the program may ask a person for a code.
constexpr Duration kDialogTimeout = std::chrono::minutes(5);

// Called by curl at least once a second; 1 ends the request.
int EndIfStopping(void* is_stopping, curl_off_t /*to_receive*/, curl_off_t /*received*/,
                  curl_off_t /*to_send*/, curl_off_t /*sent*/) {
  return *static_cast<const std::atomic<bool>*>(is_stopping) ? 1 : 0;
}

StatusOr<AwsReply> Call(const AwsCall& call, const std::atomic<bool>* is_stopping) {
  const CurlHandle easy(curl_easy_init(), &curl_easy_cleanup);
  CHECK(easy != nullptr);
  const CurlHeaders headers = SignedHeaders(call.headers, call.signer);
  CurlAnswer answer{.body = {}, .limit = kMaxReplyBytes};
  SetCurlRequest(easy.get(), {.url = call.url,
                              .method = call.method,
                              .body = call.body,
                              .headers = headers.get(),
                              .answer = &answer,
                              .timeout = call.is_local ? kLocalTimeout : kStsTimeout,
                              .ca_file = call.ca_file});
  if (!call.is_local) curl_easy_setopt(easy.get(), CURLOPT_PROXY, nullptr);  // the environment's
  if (!call.signer.key_id.empty()) SetSignature(easy.get(), call.signer, call.region, "sts");
  if (is_stopping != nullptr) {
    curl_easy_setopt(easy.get(), CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(easy.get(), CURLOPT_XFERINFODATA, is_stopping);
    curl_easy_setopt(easy.get(), CURLOPT_XFERINFOFUNCTION, &EndIfStopping);
  }
  if (const CURLcode result = curl_easy_perform(easy.get()); result != CURLE_OK) {
    return Unavailable("{}: {}", call.url, curl_easy_strerror(result));
  }
  AwsReply reply{.body = std::move(answer.body)};
  curl_easy_getinfo(easy.get(), CURLINFO_RESPONSE_CODE, &reply.code);
  return reply;
}

std::string ReadVariable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

std::string ReadFileOrNothing(const std::string& path) {
  const std::ifstream file(path);
  std::stringstream text;
  text << file.rdbuf();
  return text.str();
}

}  // namespace

AwsEnvironment MachineAwsEnvironment(const std::atomic<bool>* is_stopping) {
  const auto run = [is_stopping](const std::string& command) {
    const bool has_terminal = ::isatty(STDIN_FILENO) == 1;
    return CommandOutput(command, {.timeout = has_terminal ? kDialogTimeout : kCommandTimeout,
                                   .max_bytes = kMaxReplyBytes,
                                   .uses_terminal = has_terminal,
                                   .is_stopping = is_stopping});
  };
  return {.environment = &ReadVariable,
          .read_file = &ReadFileOrNothing,
          .run = run,
          .call = [is_stopping](const AwsCall& call) { return Call(call, is_stopping); }};
}

}  // namespace carillon
