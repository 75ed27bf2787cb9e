#pragma once

#include "tools/carillon/command.h"
#include "tools/carillon/session.h"

namespace carillon {

// Every verb, in the order of the help: to add one, add a line here and a file with its function.
// A verb that describes all others has no name here.
#define CARILLON_VERBS(VERB)             \
  VERB("put", AddPut)                    \
  VERB("load", AddLoad)                  \
  VERB("host", AddHost)                  \
  VERB("riak", AddRiak)                  \
  VERB("seconds", AddSeconds)            \
  VERB("get", AddGet)                    \
  VERB("read", AddRead)                  \
  VERB("tail", AddTail)                  \
  VERB("sql", AddSql)                    \
  VERB("psql", AddPsql)                  \
  VERB("types", AddTypes)                \
  VERB("view", AddView)                  \
  VERB("hook", AddHook)                  \
  VERB("alert", AddAlert)                \
  VERB("graphite", AddGraphite)          \
  VERB("consume", AddConsume)            \
  VERB("group", AddGroup)                \
  VERB("export", AddExport)              \
  VERB("top", AddTop)                    \
  VERB("ring", AddRing)                  \
  VERB("force-recover", AddForceRecover) \
  VERB("local", AddLocal)                \
  VERB("init", AddInit)                  \
  VERB("certs", AddCerts)                \
  VERB("bucket", AddBucket)              \
  VERB("delete", AddDelete)              \
  VERB("erase", AddErase)                \
  VERB("job", AddJob)                    \
  VERB("backup", AddBackup)              \
  VERB("restore", AddRestore)            \
  VERB("dictionary", AddDictionary)      \
  VERB("replicate", AddReplicate)        \
  VERB("user", AddUser)                  \
  VERB("login", AddLogin)                \
  VERB("logout", AddLogout)              \
  VERB("context", AddContext)            \
  VERB("tenant", AddTenant)              \
  VERB("key", AddKey)                    \
  VERB("collector", AddCollector)        \
  VERB("check", AddCheck)                \
  VERB("segment", AddSegment)            \
  VERB("bench", AddBench)                \
  VERB("", AddHelp)                      \
  VERB("version", AddVersion)            \
  VERB("names", AddNames)                \
  VERB("", AddCompletion)

inline constexpr char kVersionText[] = "carillon " CARILLON_VERSION;

// Adds the verb to the command line. Both pointers outlive the verb's run.
#define CARILLON_DECLARE_VERB(name, Function) \
  void Function(CommandParser* parser, Session* session);
CARILLON_VERBS(CARILLON_DECLARE_VERB)
#undef CARILLON_DECLARE_VERB

}  // namespace carillon
