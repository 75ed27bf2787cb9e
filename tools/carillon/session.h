#pragma once

#include <memory>
#include <string>

#include "base/ids.h"
#include "base/model/bucket.h"
#include "base/text/controls.h"
#include "client/admin/cluster_admin.h"
#include "client/client.h"
#include "tools/carillon/output/output.h"

namespace carillon {

class AdminCalls;
class Catalog;
class Jobs;

// The general options, before or behind the verb.
struct GeneralOptions {
  std::string endpoint = kDefaultEndpoint;
  std::string bucket = "events";
  std::string format = "table";  // or json
  std::string timeout = "30";    // seconds
  std::string certs;             // of TLS
  std::string user;              // its password comes from a file, or is asked for
};

// What a verb works with. Threads: one caller at a time.
class Session {
 public:
  // The profile's endpoints and login are what counts if nothing else is said.
  Session();

  GeneralOptions options;

  bool json() const { return options.format == "json"; }
  Output& out() { return out_; }

  // INVALID_ARGUMENT: a bad --endpoint, --timeout, or --bucket; or a bad profile.
  Status CheckOptions() const;

  // Requires: CheckOptions was OK. nullopt: there is none.
  const std::optional<Profile>& profile() const { return *profile_; }
  // How nodes are spoken to. INVALID_ARGUMENT: no password.
  StatusOr<Login> MakeLogin() const;
  // For a connection of the caller's own. INVALID_ARGUMENT: as CheckOptions and MakeLogin.
  StatusOr<ClientOptions> MakeClientOptions() const;

  // From here on a node that is away is waited for as long as --timeout says, and not for a second.
  void BePatient();
  // The first call connects (lazily). INVALID_ARGUMENT: as CheckOptions.
  StatusOr<Client*> client();
  // The same for changes of the ring.
  StatusOr<ClusterAdmin*> admin();
  StatusOr<AdminCalls*> users();
  // Views, hooks, groups, and exports (client/admin/catalog.h).
  StatusOr<Catalog*> catalog();
  StatusOr<Jobs*> jobs();
  // Of one member, asked once and not for long.
  StatusOr<std::unique_ptr<ClusterAdmin>> AdminOf(const std::string& address) const;
  // Of a call that failed, what people can do: nobody is at --endpoint, or somebody else than a
  // node. Otherwise as Explain.
  std::string ExplainFailure(const Status& status) const;
  // The bucket of --bucket. NOT_FOUND: there is none.
  StatusOr<NamedBucket> FindBucket();
  StatusOr<NamedBucket> FindBucket(const std::string& name);

 private:
  bool AreOwn(const std::string& endpoints) const;
  StatusOr<ClientOptions> MakeAdminOptions() const;

  StatusOr<std::optional<Profile>> profile_;
  std::string own_endpoints_;     // the profile's
  mutable std::string password_;  // once it was asked for
  bool patient_ = false;
  std::unique_ptr<Client> client_;
  std::unique_ptr<ClusterAdmin> admin_;
  std::shared_ptr<AdminCalls> users_;
  std::shared_ptr<Catalog> catalog_;
  std::shared_ptr<Jobs> jobs_;
  Output out_{1};
};

// "carillon: `message`" on standard error, control characters made visible.
void PrintError(std::string_view message);
// The same, as "carillon: warning: `message`".
void PrintWarning(std::string_view message);
// The message and, for codes that tell more than it does, the code.
std::string Explain(const Status& status);

// Of the file that CARILLON_PASSWORD_FILE names, or asked on the terminal, which does not show it.
// INVALID_ARGUMENT: neither.
StatusOr<std::string> ReadPassword(const std::string& question);

// Asks on standard error; true: whoever types has said yes. Requires: IsTerminal(0).
bool Confirm(std::string_view question);

// A name that no other member of a group has: host, process, and a random number.
std::string MemberName();

// The second it is.
Epoch Now();
bool IsTerminal(int descriptor);
// Whether a line of progress may be drawn: standard error is a terminal, and this process is
// not a background job of it, which would draw over the output of other commands.
bool MayDrawProgress();
// How many characters a line of the terminal has; 0: it is none, or does not say.
std::size_t ScreenWidth(int descriptor);
// How many lines it has; 0: likewise.
std::size_t ScreenHeight(int descriptor);
// A terminal, and NO_COLOR is not set.
bool WantsColor(int descriptor);

}  // namespace carillon
