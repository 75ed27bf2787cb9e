# scenarios: simulated worlds that `carillon-sim` and sim_test run. Needs neither gRPC nor Boost.
file(GLOB scenario_sources CONFIGURE_DEPENDS
  ${CMAKE_CURRENT_SOURCE_DIR}/*.cc ${CMAKE_CURRENT_SOURCE_DIR}/../register/*.cc
  ${CMAKE_CURRENT_SOURCE_DIR}/../cluster/*.cc ${CMAKE_CURRENT_SOURCE_DIR}/../cluster/checkers/*.cc)
carillon_join(sources scenarios ${scenario_sources})
add_library(scenarios STATIC ${sources})
target_link_libraries(scenarios PUBLIC carillon_options ring node storage shell simulated server_feed)
add_executable(carillon-sim ${CMAKE_CURRENT_SOURCE_DIR}/../carillon_sim_main.cc)
target_link_libraries(carillon-sim PRIVATE scenarios)
