# ring: who is here, who owns what. Pure: no I/O, no clock, no locks, no protobuf, no RocksDB.
carillon_library(base)
