# query: what is asked of events, in SQL, and how it is answered. Pure: no I/O, no threads, no clock.
carillon_library(base_chunk base_ingest simdjson::simdjson absl::flat_hash_map absl::strings
  PkgConfig::re2_library OpenSSL::Crypto ${PG_QUERY})
carillon_touches_events(query EXCEPT parser stages)
# With -fPIC alone, the compiler inlines no function that has external linkage.
target_compile_options(query PRIVATE -fno-semantic-interposition)
