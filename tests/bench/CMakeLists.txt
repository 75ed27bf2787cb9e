# tests/bench: micro-benchmarks of what every chunk passes through (Google Benchmark). Not part of the
# tests: `ninja -C build/release micro_bench && build/release/bin/micro_bench`. Whole workloads with
# their calibrations: `carillon bench`.
add_executable(micro_bench EXCLUDE_FROM_ALL micro_bench.cc)
target_link_libraries(micro_bench PRIVATE carillon_options storage ring base_chunk proto
  benchmark::benchmark benchmark::benchmark_main)
add_executable(dialects_bench EXCLUDE_FROM_ALL dialects_bench.cc)
target_link_libraries(dialects_bench PRIVATE carillon_options collector_dialects GTest::gtest
  benchmark::benchmark benchmark::benchmark_main)
# What the collector's spool takes: `ninja -C build/release keep_bench && build/release/bin/keep_bench`.
add_executable(keep_bench EXCLUDE_FROM_ALL keep_bench.cc)
target_link_libraries(keep_bench PRIVATE carillon_options collector_pipeline benchmark::benchmark
  benchmark::benchmark_main)
# What a request between nodes costs.
add_executable(peer_bench EXCLUDE_FROM_ALL peer_bench.cc)
target_link_libraries(peer_bench PRIVATE carillon_options server_peer benchmark::benchmark
  benchmark::benchmark_main)
# Claims a second of a running cluster: `claim_bench HOST:PORT,...`.
add_executable(claim_bench EXCLUDE_FROM_ALL claim_bench.cc)
target_link_libraries(claim_bench PRIVATE carillon_options client)
add_subdirectory(peers)
# The least that a put with three synced copies can cost.
add_executable(bare_put EXCLUDE_FROM_ALL bare_put.cc)
target_link_libraries(bare_put PRIVATE carillon_options base)
# What a login costs a put and a get.
add_executable(login_bench EXCLUDE_FROM_ALL login_bench.cc ../unit/server/whole_node.cc)
target_link_libraries(login_bench PRIVATE carillon_options server_api server_http client GTest::gtest)
