# feed/services/replication: the replication service, its safety checks, and what it seals.
carillon_library(feed feed_services_cluster)
carillon_reads_protos(feed_services_replication)
carillon_compile_quickly(feed_services_replication)
