# tests/fuzz: libFuzzer targets for whatever reads bytes from outside. The preset `asan` replays their
# corpus; the preset `fuzz` looks for new inputs:
#   build/fuzz/bin/key_fuzz -max_total_time=60 $(mktemp -d) tests/fuzz/corpus/key
# A finding becomes a small named unit test; its input goes into the corpus.

# carillon_fuzz(NAME [libraries...]): NAME_fuzz.cc as one program.
function(carillon_fuzz name)
  add_executable(${name}_fuzz EXCLUDE_FROM_ALL ${name}_fuzz.cc)
  target_link_libraries(${name}_fuzz PRIVATE carillon_options ${ARGN})
  target_link_options(${name}_fuzz PRIVATE -fsanitize=fuzzer)
endfunction()

carillon_fuzz(key storage)
carillon_fuzz(segment tests_sim_support)
carillon_fuzz(wire proto)
carillon_fuzz(request server_api)
carillon_fuzz(gossip ring)
carillon_fuzz(dialects collector_dialects)
carillon_fuzz(forward collector_dialects)
carillon_fuzz(edge collector_edge)
carillon_fuzz(packed collector_tenant)
carillon_fuzz(riak tools_riak)
carillon_fuzz(sereal tools_riak)
carillon_fuzz(post server_ingest)
carillon_fuzz(peer server_node net_frames storage)
carillon_fuzz(query query)
carillon_fuzz(column query)
carillon_fuzz(alerts feed_alerts)
carillon_fuzz(spool collector_pipeline tests_sim_support GTest::gmock)
carillon_fuzz(tenants collector_tenant)
