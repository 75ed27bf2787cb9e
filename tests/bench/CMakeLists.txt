# tests/bench: benchmarks that the documents name. No tier of the tests builds them.

# What a request between nodes costs.
add_executable(peer_bench EXCLUDE_FROM_ALL peer_bench.cc)
target_link_libraries(peer_bench PRIVATE carillon_options server_peer benchmark::benchmark
  benchmark::benchmark_main)
# Claims a second of a running cluster: `claim_bench HOST:PORT,...`.
add_executable(claim_bench EXCLUDE_FROM_ALL claim_bench.cc)
target_link_libraries(claim_bench PRIVATE carillon_options client)
add_subdirectory(peers)
# What the index of one node costs with hours of chunks stored.
add_executable(index_bench EXCLUDE_FROM_ALL index_bench.cc)
target_link_libraries(index_bench PRIVATE carillon_options storage)
# The least that a put with three synced copies, and a checked read, can cost.
add_executable(bare_put EXCLUDE_FROM_ALL bare_put.cc)
target_link_libraries(bare_put PRIVATE carillon_options base)
# The least that compressing, parsing, sending, and storing events can cost.
add_executable(bare_steps EXCLUDE_FROM_ALL bare_steps.cc)
target_link_libraries(bare_steps PRIVATE carillon_options base simdjson::simdjson
  zstd::libzstd_shared)
