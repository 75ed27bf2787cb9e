# tools/carillon: the command line. verbs/ has one file for each command; the other folders hold what
# the commands share: output, and reports on the ring and on collectors. program/ has what only the
# program links, and neither carillon-bench nor the tests.
add_subdirectory(output)
carillon_library(tools_load tools_riak tools_carillon_output client collector_host collector_tenant
  feed feed_groups feed_hooks feed_jobs feed_services_backup feed_services_copy
  feed_services_exports feed_services_graphite feed_services_history feed_services_replication
  net_http storage CLI11::CLI11 PkgConfig::edit
  FOLDERS collectors ring verbs)
carillon_reads_protos(tools_carillon)
carillon_tell_version(tools_carillon)
carillon_compile_quickly(tools_carillon)
carillon_program(carillon SOURCES main.cc program/lazy_libraries.cc
  LINK tools_carillon ${CMAKE_DL_LIBS})
carillon_compile_quickly(carillon)

# Scripts start the command line often, so it loads few shared libraries.
set_target_properties(carillon PROPERTIES
  CXX_LINKER_LAUNCHER "${Python3_EXECUTABLE};${PROJECT_SOURCE_DIR}/cmake/link_archives.py"
  LINK_DEPENDS ${PROJECT_SOURCE_DIR}/cmake/link_archives.py)
if(TARGET RocksDB::rocksdb)  # what its archive needs
  target_link_libraries(carillon PRIVATE $<TARGET_PROPERTY:RocksDB::rocksdb,INTERFACE_LINK_LIBRARIES>)
endif()
