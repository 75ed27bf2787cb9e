# collector: carillon-collector, the edge between single events and committed seconds
# (docs/design/0006-collector.md).
add_subdirectory(archive)
add_subdirectory(copies)
add_subdirectory(dialects)
add_subdirectory(edge)
add_subdirectory(formats)
add_subdirectory(host)
add_subdirectory(pipeline)
add_subdirectory(tail)
add_subdirectory(tenant)
add_subdirectory(user_agent)
carillon_library(client collector_archive collector_edge collector_host collector_tail
                 feed_services_cluster CLI11::CLI11)
carillon_reads_protos(collector)
carillon_tell_version(collector)
carillon_program(carillon-collector SOURCES main.cc LINK collector)
