# storage: one node's bytes: the segment log, the index over it, retention, digests.
# Its only door is store.h. No sockets; threads only in group_commit.* and disk_watchdog.*.
carillon_library(base RocksDB::rocksdb-shared)
carillon_touches_events(storage)
target_compile_definitions(storage PRIVATE $<$<NOT:$<CONFIG:Release>>:CARILLON_INVARIANTS>)
target_compile_options(storage PRIVATE $<$<CXX_COMPILER_ID:Clang>:-Wthread-safety>)
