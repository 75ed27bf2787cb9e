# ring: who is here, who owns what. Pure: no I/O, no clock, no locks, no protobuf, no RocksDB.
carillon_library(base)
target_compile_definitions(ring PRIVATE $<$<NOT:$<CONFIG:Release>>:CARILLON_INVARIANTS>)
carillon_touches_events(ring)
