#include "tools/carillon/session.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <limits>

#include <sys/ioctl.h>
#include <unistd.h>

#include <fmt/ranges.h>

#include "base/process/machine_name.h"
#include "base/random.h"
#include "base/reason.h"
#include "base/time/backoff.h"
#include "base/time/clock.h"
#include "client/admin/catalog.h"
#include "client/admin/jobs.h"
#include "net/tls/tls_door.h"
#include "tools/carillon/http_get.h"
#include "tools/carillon/password_input.h"
#include "tools/carillon/tls_diagnosis.h"
#include "tools/load/time_argument.h"

namespace carillon {
namespace {

constexpr Duration kMemberTimeout = std::chrono::seconds(3);
constexpr Duration kLookTimeout = std::chrono::seconds(1);

void WarnOnceOfExpiry(const std::string& certs) {
  static std::atomic<bool> has_looked = false;
  if (certs.empty() || has_looked.exchange(true)) return;
  if (const auto warning = UserCertificateWarning(certs)) PrintWarning(*warning);
}

}  // namespace

Session::Session() : profile_(ReadProfile()) {
  if (!profile_.ok() || !*profile_ || (*profile_)->endpoints.empty()) return;
  own_endpoints_ = fmt::format("{}", fmt::join((*profile_)->endpoints, ","));
  options.endpoint = own_endpoints_;
}

// Whether the profile has them all.
bool Session::AreOwn(const std::string& endpoints) const {
  const auto asked = ParseEndpoints(endpoints);
  if (own_endpoints_.empty() || !asked.ok()) return false;
  const std::vector<std::string>& own = (*profile_)->endpoints;
  return std::all_of(asked->begin(), asked->end(), [&](const std::string& endpoint) {
    return std::find(own.begin(), own.end(), endpoint) != own.end();
  });
}

// What is said for this call, then what the environment says, then the profile, whose secrets are
// for its own endpoints.
StatusOr<Login> Session::MakeLogin() const {
  Login login;
  if (AreOwn(options.endpoint)) login = (*profile_)->login;
  if (!options.certs.empty()) login.certs = options.certs;
  const char* token = std::getenv("CARILLON_TOKEN");
  if (token != nullptr && options.user.empty()) {
    return Login{.certs = login.certs, .token = token};
  }
  const char* token_file = std::getenv("CARILLON_TOKEN_FILE");
  if (token_file != nullptr && *token_file != '\0' && options.user.empty()) {
    return Login{.certs = login.certs, .token_file = token_file};
  }
  if (options.user.empty() || options.user == login.user) return login;
  if (password_.empty()) {
    ASSIGN_OR_RETURN(password_, ReadPassword(fmt::format("password of {}: ", options.user)));
  }
  return Login{.certs = login.certs, .user = options.user, .password = password_};
}

Status Session::CheckOptions() const {
  RETURN_IF_ERROR(profile_.status());
  RETURN_IF_ERROR(ParseEndpoints(options.endpoint).status());
  RETURN_IF_ERROR(ParseSecondsArgument("--timeout", options.timeout).status());
  return CheckName("--bucket", options.bucket);
}

StatusOr<ClientOptions> Session::MakeClientOptions() const {
  ClientOptions client_options;
  ASSIGN_OR_RETURN(client_options.endpoints, ParseEndpoints(options.endpoint));
  ASSIGN_OR_RETURN(const double seconds, ParseSecondsArgument("--timeout", options.timeout));
  client_options.timeout =
      std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds));
  client_options.attempt_timeout = std::min(client_options.attempt_timeout, client_options.timeout);
  ASSIGN_OR_RETURN(client_options.login, MakeLogin());
  WarnOnceOfExpiry(client_options.login.certs);
  if (patient_) {
    client_options.retry.max_attempts = std::numeric_limits<int>::max();
    client_options.retry.max_delay = std::chrono::seconds(1);
  }
  return client_options;
}

// An admin's calls go to the first endpoint, and its changes are tried only once: so one that
// answers is put first.
StatusOr<ClientOptions> Session::MakeAdminOptions() const {
  ASSIGN_OR_RETURN(ClientOptions client_options, MakeClientOptions());
  std::vector<std::string>& endpoints = client_options.endpoints;
  for (auto one = endpoints.begin(); endpoints.size() > 1 && one != endpoints.end(); ++one) {
    ASSIGN_OR_RETURN(const auto admin, AdminOf(*one));
    if (IsAway(admin->View().status())) continue;
    std::rotate(endpoints.begin(), one, endpoints.end());
    break;
  }
  return client_options;
}

void Session::BePatient() {
  patient_ = true;
  client_.reset();
  admin_.reset();
  users_.reset();
  catalog_.reset();
  jobs_.reset();
}

StatusOr<Client*> Session::client() {
  if (client_ != nullptr) return client_.get();
  ASSIGN_OR_RETURN(ClientOptions client_options, MakeClientOptions());
  ASSIGN_OR_RETURN(client_, Client::Connect(std::move(client_options)));
  return client_.get();
}

StatusOr<ClusterAdmin*> Session::admin() {
  if (admin_ != nullptr) return admin_.get();
  ASSIGN_OR_RETURN(ClientOptions client_options, MakeAdminOptions());
  ASSIGN_OR_RETURN(admin_, ClusterAdmin::Connect(std::move(client_options)));
  return admin_.get();
}

StatusOr<AdminCalls*> Session::users() {
  if (users_ != nullptr) return users_.get();
  ASSIGN_OR_RETURN(ClientOptions client_options, MakeAdminOptions());
  ASSIGN_OR_RETURN(users_, AdminCalls::Open(std::move(client_options)));
  return users_.get();
}

StatusOr<Catalog*> Session::catalog() {
  if (catalog_ != nullptr) return catalog_.get();
  ASSIGN_OR_RETURN(ClientOptions client_options, MakeClientOptions());
  ASSIGN_OR_RETURN(catalog_, Catalog::Connect(std::move(client_options)));
  return catalog_.get();
}

StatusOr<Jobs*> Session::jobs() {
  if (jobs_ != nullptr) return jobs_.get();
  ASSIGN_OR_RETURN(ClientOptions client_options, MakeClientOptions());
  ASSIGN_OR_RETURN(jobs_, Jobs::Connect(std::move(client_options)));
  return jobs_.get();
}

StatusOr<std::unique_ptr<ClusterAdmin>> Session::AdminOf(const std::string& address) const {
  ASSIGN_OR_RETURN(ClientOptions client_options, MakeClientOptions());
  client_options.endpoints = {address};
  client_options.timeout = std::min(client_options.timeout, kMemberTimeout);
  client_options.attempt_timeout = client_options.timeout;
  client_options.retry.max_attempts = 1;
  return ClusterAdmin::Connect(std::move(client_options));
}

std::string Session::ExplainFailure(const Status& status) const {
  const auto endpoints = ParseEndpoints(options.endpoint);
  const bool has_asked = client_ != nullptr || admin_ != nullptr || users_ != nullptr ||
                         catalog_ != nullptr || jobs_ != nullptr;
  if (!IsAway(status) || !has_asked || !endpoints.ok()) return Explain(status);
  for (const std::string& endpoint : *endpoints) {
    if (!IsAnybodyAt(endpoint, kLookTimeout)) continue;
    if (const StatusOr<Login> login = MakeLogin(); login.ok() && !login->certs.empty()) {
      if (auto cause = ExplainTlsFailure(login->certs, endpoint, kLookTimeout)) return *cause;
    }
    if (options.certs.empty() && WantsTls(endpoint, kLookTimeout)) {
      return fmt::format("{}: {}", endpoint, kTlsIsWanted);
    }
    if (!HttpGet(fmt::format("http://{}/livez", endpoint), kLookTimeout).ok()) {
      if (!HasReason(status, ErrorReason::kClosedAtOnce)) return Explain(status);
      return fmt::format(
          "{} closes new connections: the node may be waiting for the other nodes of its cluster, "
          "or have too many clients; see its log ({})",
          endpoint, CodeName(status.code()));
    }
    return fmt::format("{} speaks HTTP: --endpoint needs a node's gRPC port (7480 unless set)",
                       endpoint);
  }
  return fmt::format("no node at {}: is carillond running? Another address: --endpoint HOST:PORT",
                     fmt::join(*endpoints, ", "));
}

StatusOr<NamedBucket> Session::FindBucket() {
  return FindBucket(options.bucket);
}

StatusOr<NamedBucket> Session::FindBucket(const std::string& name) {
  ASSIGN_OR_RETURN(Client* const node, client());
  ASSIGN_OR_RETURN(std::optional<NamedBucket> bucket, node->FindBucket(name));
  if (bucket) return *std::move(bucket);
  if (!CheckName("bucket", name).ok()) return NotFound("no bucket '{}' that you may use", name);
  return NotFound("no bucket '{0}' that you may use (make it: carillon bucket create {0})", name);
}

void PrintWarning(std::string_view message) {
  PrintError(fmt::format("warning: {}", message));
}

void PrintError(std::string_view message) {
  const std::string line = "carillon: " + EscapeControls(message) + "\n";
  std::fputs(line.c_str(), stderr);
}

StatusOr<std::string> ReadPassword(const std::string& question) {
  if (const char* file = std::getenv("CARILLON_PASSWORD_FILE"); file != nullptr) {
    return PasswordIn(file);
  }
  if (IsTerminal(0)) return AskPassword(question);
  return InvalidArgument("no password: give a file with it in CARILLON_PASSWORD_FILE");
}

bool Confirm(std::string_view question) {
  fmt::print(stderr, "{} [y/N] ", EscapeControlsInLines(question));
  const int answer = std::getchar();
  return answer == 'y' || answer == 'Y';
}

std::string Explain(const Status& status) {
  if (status.code() == StatusCode::kCancelled) return std::string(Message(status));  // by the user
  if (status.code() == StatusCode::kUnimplemented && Message(status).empty()) {  // as gRPC has it
    return "the node runs an older version, which lacks this call (UNIMPLEMENTED)";
  }
  return fmt::format("{} ({})", Message(status), CodeName(status.code()));
}

std::string MemberName() {
  return fmt::format("{}-{}-{:04x}", MachineName(), ::getpid(), RandomSeed() & 0xffff);
}

Epoch Now() {
  return Epoch{WallSeconds(SystemClock().WallNow())};
}

bool IsTerminal(int descriptor) {
  return ::isatty(descriptor) == 1;
}

bool MayDrawProgress() {
  const pid_t foreground = ::tcgetpgrp(2);  // fails if the terminal does not control this process
  return IsTerminal(2) && (foreground <= 0 || foreground == ::getpgrp());
}

std::size_t ScreenWidth(int descriptor) {
  winsize size{};
  return ::ioctl(descriptor, TIOCGWINSZ, &size) == 0 ? size.ws_col : 0;
}

std::size_t ScreenHeight(int descriptor) {
  winsize size{};
  return ::ioctl(descriptor, TIOCGWINSZ, &size) == 0 ? size.ws_row : 0;
}

bool WantsColor(int descriptor) {
  const char* no_color = std::getenv("NO_COLOR");  // no-color.org
  return IsTerminal(descriptor) && (no_color == nullptr || *no_color == '\0');
}

}  // namespace carillon
