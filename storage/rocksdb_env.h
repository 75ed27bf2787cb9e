#pragma once

#include <rocksdb/env.h>

namespace carillon {

// RocksDB's default environment, with each read, write, and sync of a file as a WatchedCall. It
// covers RocksDB's own threads too. One bulk thread compacts all databases, and a live one flushes
// them, so a live thread must make the first call. Lives for ever.
rocksdb::Env* WatchedRocksdbEnv();

}  // namespace carillon
