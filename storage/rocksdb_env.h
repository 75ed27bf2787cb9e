#pragma once

#include <rocksdb/env.h>

namespace carillon {

// RocksDB's default environment, with each read, write, and sync of a file as a WatchedCall. It
// covers RocksDB's own threads too. Lives for ever.
rocksdb::Env* WatchedRocksdbEnv();

}  // namespace carillon
