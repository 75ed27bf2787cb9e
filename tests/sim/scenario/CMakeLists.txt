# tests/sim/scenario: simulated worlds that `carillon-sim` and sim_test run.
carillon_library(tests_sim_support server_catalog server_feed feed_jobs feed_services_backup
  feed_services_exports feed_services_replication server_ingest
  FOLDERS ../register ../cluster ../cluster/checkers ../feed)
carillon_touches_events(tests_sim_scenario)
add_executable(carillon-sim ../carillon_sim_main.cc)
target_link_libraries(carillon-sim PRIVATE tests_sim_scenario)
