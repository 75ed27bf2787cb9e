#include "tools/postgres/login.h"

#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

#include "tools/postgres/rows/answer_text.h"
#include "tools/postgres/rows/http_exchange.h"
#include "tools/postgres/rows/role_name.h"
// After the headers of C++
#include "tools/postgres/protected.h"
#include "tools/postgres/waiting.h"

extern "C" {
#include <libpq/auth.h>
#include <libpq/libpq.h>
#include <storage/fd.h>
#include <storage/ipc.h>
}

namespace carillon::postgres {
namespace {

constexpr long kOk = 200;
constexpr long kUnauthorized = 401;
constexpr int kMaxPasswordBytes = 4096;

struct Login {
  explicit Login(const NodeEndpoint& credentials) : exchange(credentials) {}
  HttpExchange exchange;
  NodeUser user;
  std::string role;
  std::string error;
};

NodeEndpoint session_login;  // without nodes until the user has logged in
uint64 session_generation = 0;

const char* Variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

// The result lives as long as the session.
const char* AskForPassword(Port* port) {
  sendAuthRequest(port, AUTH_REQ_PASSWORD, nullptr, 0);
  pq_startmsgread();
  const int type = pq_getbyte();
  if (type == EOF) proc_exit(0);  // psql disconnects to ask its user
  StringInfoData message;
  initStringInfo(&message);
  if (type != 'p' || pq_getmessage(&message, kMaxPasswordBytes) != 0) {
    ereport(FATAL, errcode(ERRCODE_PROTOCOL_VIOLATION), errmsg("invalid password message"));
  }
  return MemoryContextStrdup(TopMemoryContext, message.data);
}

// Logs the session in if a node takes these credentials for those of the role `name`.
bool TryLogin(const NodeEndpoint& credentials, const char* name) {
  MemoryContext memory =
      AllocSetContextCreate(CurrentMemoryContext, "carillon login", ALLOCSET_SMALL_SIZES);
  Login* login = NewIn(memory, [&] { return new Login(credentials); });
  const long status = AwaitGet(&login->exchange, "/v1/buckets", &login->error);
  if (status != kOk && status != kUnauthorized) {
    ereport(FATAL, errcode(ERRCODE_CANNOT_CONNECT_NOW),
            errmsg("cannot check the login: %s", login->error.c_str()));
  }
  Protected([&] {
    login->user = UserOfBucketList(*login->exchange.received());
    login->role = RoleOfUser(login->user.name);
  });
  if (status == kOk && login->user.name.empty()) {
    ereport(FATAL, errcode(ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION),
            errmsg("the cluster has no users"), errhint("Create one with carillon user create."));
  }
  const bool is_right = status == kOk && login->role == name;
  if (is_right) {
    session_login = credentials;
    session_generation = login->user.generation;
  } else if (status == kOk && strncmp(login->user.name.c_str(), name, NAMEDATALEN - 1) == 0) {
    ereport(FATAL, errcode(ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION),
            errmsg("PostgreSQL does not allow this name: use \"%s\" as the user and the database",
                   login->role.c_str()));
  }
  MemoryContextDelete(memory);
  return is_right;
}

// Runs admit-user, which creates the role and the database. PostgreSQL looks for them afterwards.
void Admit(const char* name, const char* secret) {
  const char* generation = psprintf(UINT64_FORMAT, session_generation);
  FILE* script = OpenPipeStream("exec \"$CARILLON_PSQL_ADMIT\"", "w");
  if (script != nullptr) {
    for (const char* field : {name, secret, generation})
      std::fwrite(field, 1, strlen(field) + 1, script);
    if (ClosePipeStream(script) == 0) return;
  }
  ereport(FATAL, errcode(ERRCODE_CANNOT_CONNECT_NOW),
          errmsg("cannot create the role and the database \"%s\"", name),
          errhint("The log of the service has the reason."));
}

// pg_hba.conf has only checked that the client uses TLS, or the service's private socket.
void CheckLogin(Port* port, int status) {
  const char* name = port->user_name;
  const bool is_of_service = port->raddr.addr.ss_family == AF_UNIX;
  if (status != STATUS_OK || (is_of_service && strcmp(name, "postgres") == 0)) return;
  const char* secret = AskForPassword(port);
  const NodeEndpoint by_token = {.nodes = Variable("CARILLON_PSQL_NODES"),
                                 .certs = Variable("CARILLON_PSQL_AUTHORITY"),
                                 .token = secret};
  NodeEndpoint by_password = by_token;
  by_password.user = UserOfRole(name);
  // A password may begin like a token.
  if (!(by_token.token.starts_with("ct_") && TryLogin(by_token, name)) &&
      !TryLogin(by_password, name)) {
    ereport(FATAL, errcode(ERRCODE_INVALID_PASSWORD),
            errmsg("the user, the password, or the token is wrong"));
  }
  if (strcmp(port->database_name, name) != 0) {
    ereport(FATAL, errcode(ERRCODE_UNDEFINED_DATABASE),
            errmsg("the database of the user \"%s\" is \"%s\"", name, name));
  }
  if (!is_of_service) Admit(name, secret);
}

}  // namespace

void CheckLoginsOfService() {
  if (*Variable("CARILLON_PSQL_ADMIT") != '\0') ClientAuthentication_hook = CheckLogin;
}

const NodeEndpoint* SessionLogin() {
  return session_login.nodes.empty() ? nullptr : &session_login;
}

extern "C" {
PG_FUNCTION_INFO_V1(carillon_buckets);
Datum carillon_buckets(PG_FUNCTION_ARGS) {
  InitMaterializedSRF(fcinfo, MAT_SRF_USE_EXPECTED_DESC);
  auto* result = reinterpret_cast<ReturnSetInfo*>(fcinfo->resultinfo);
  if (SessionLogin() == nullptr) elog(ERROR, "carillon: the session has no login");
  Login* login = NewIn(CurrentMemoryContext, [] { return new Login(session_login); });
  if (AwaitGet(&login->exchange, "/v1/buckets", &login->error) != kOk) {
    ereport(ERROR, errcode(ERRCODE_FDW_ERROR),
            errmsg("cannot list buckets: %s", login->error.c_str()));
  }
  Protected([&] { login->user = UserOfBucketList(*login->exchange.received()); });
  for (const std::string& bucket : login->user.buckets) {
    Datum name = CStringGetTextDatum(bucket.c_str());
    bool is_null = false;
    tuplestore_putvalues(result->setResult, result->setDesc, &name, &is_null);
  }
  return 0;
}
}

}  // namespace carillon::postgres
