# tests/fuzz: libFuzzer targets for whatever reads bytes from outside; built by the `fuzz` preset.
# Run one for a minute: build/fuzz/bin/key_fuzz -max_total_time=60 tests/fuzz/corpus/key
# A finding becomes a small named unit test; its input goes into the corpus.
# What reads requests: the rest of http and collector/edge needs sockets, and libraries that this
# preset has not.
add_library(edge_reading STATIC)
foreach(source net/http/request_reader net/http/incoming_request collector/edge/body_unpacker)
  target_sources(edge_reading PRIVATE ${CMAKE_SOURCE_DIR}/${source}.cc)
endforeach()
target_link_libraries(edge_reading PUBLIC dialects Boost::headers ZLIB::ZLIB
  zstd::libzstd_shared PkgConfig::brotli Snappy::snappy)
target_link_libraries(edge_reading PRIVATE carillon_options)
foreach(library base ring storage wire frames node crunch query dialects tenant pipeline edge_reading)
  target_compile_options(${library} PRIVATE -fsanitize=fuzzer-no-link)
endforeach()

# carillon_fuzz(NAME [libraries...]): NAME_fuzz.cc as one program, and a short run of it as a test.
function(carillon_fuzz name)
  add_executable(${name}_fuzz ${name}_fuzz.cc)
  target_link_libraries(${name}_fuzz PRIVATE carillon_options ${ARGN})
  target_compile_options(${name}_fuzz PRIVATE -fsanitize=fuzzer)
  target_link_options(${name}_fuzz PRIVATE -fsanitize=fuzzer)
  # What it finds on the way goes to the build directory, not into the tree.
  set(found ${CMAKE_CURRENT_BINARY_DIR}/found/${name})
  file(MAKE_DIRECTORY ${found})
  add_test(NAME ${name}_fuzz COMMAND ${name}_fuzz -max_total_time=60 -timeout=20 ${found}
    ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
  set_tests_properties(${name}_fuzz PROPERTIES LABELS fuzz TIMEOUT 300)
endfunction()

carillon_fuzz(key storage)
carillon_fuzz(segment storage simulated)
carillon_fuzz(wire wire)
carillon_fuzz(gossip ring)
carillon_fuzz(dialects dialects)
carillon_fuzz(forward dialects)
carillon_fuzz(edge edge_reading)
carillon_fuzz(packed tenant)
carillon_fuzz(peer node frames storage)
carillon_fuzz(query query)
carillon_fuzz(column query)
carillon_fuzz(spool pipeline simulated GTest::gmock)
carillon_fuzz(tenants tenant)
