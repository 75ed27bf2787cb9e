# query: what is asked of events, in SQL, and how it is answered. Pure: no I/O, no threads, no clock.
carillon_library(base_chunk simdjson::simdjson absl::flat_hash_map PkgConfig::re2_library
  ${PG_QUERY})
