# tools/carillon: the command line. verbs/ has one file for each command; the other folders hold what
# the commands share: inputs, output, reports on the ring and on collectors, benchmarks.
add_subdirectory(input)
add_subdirectory(output)
add_subdirectory(riak)
carillon_library(tools_carillon_input tools_carillon_output client collector_host collector_tenant
  feed feed_exports feed_graphite feed_groups feed_hooks feed_jobs net_http storage CLI11::CLI11
  feed_backup feed_copy feed_replication PkgConfig::edit tools_carillon_riak
  FOLDERS bench collectors ring verbs)
carillon_tell_version(tools_carillon)
carillon_compile_quickly(tools_carillon)
carillon_program(carillon SOURCES main.cc LINK tools_carillon)
carillon_compile_quickly(carillon)
