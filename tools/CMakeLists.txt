# tools: the command line. carillon_cli holds what needs no network (inputs, times, tables, what the
# ring looks like, what collectors say) and is what the sanitizers test; the executable adds the verbs, one file each, on client.
# Links base, crunch, ring and storage (check, segment, bench), client, collector/tenant; never server.
file(GLOB cli_sources CONFIGURE_DEPENDS carillon/input/*.cc carillon/output/*.cc
  carillon/ring/*.cc carillon/collectors/*.cc)
list(APPEND cli_sources carillon/bench/latency_histogram.cc carillon/bench/load_loop.cc
  carillon/bench/load_order.cc carillon/bench/bench_report.cc)
carillon_join(sources carillon_cli ${cli_sources})
add_library(carillon_cli STATIC ${sources})
target_link_libraries(carillon_cli PUBLIC carillon_options base crunch host ring simdjson::simdjson
  zstd::libzstd_shared ZLIB::ZLIB PkgConfig::archive)
if(NOT CARILLON_CORE_ONLY)
  file(GLOB verb_sources CONFIGURE_DEPENDS carillon/*.cc carillon/verbs/*.cc carillon/bench/*.cc)
  list(TRANSFORM cli_sources PREPEND "${CMAKE_CURRENT_SOURCE_DIR}/" REGEX "^carillon/")
  list(REMOVE_ITEM verb_sources ${cli_sources})
  carillon_join(sources carillon ${verb_sources})
  add_executable(carillon ${sources})
  carillon_compile_quickly(carillon)
  target_compile_definitions(carillon PRIVATE CARILLON_VERSION="${PROJECT_VERSION}")
  target_link_libraries(carillon PRIVATE carillon_cli tls client follow query hooks groups exports ring login storage tenant CLI11::CLI11 PkgConfig::curl)
endif()
if(NOT CARILLON_CORE_ONLY)
  add_subdirectory(postgres)
endif()
