# feed/services/cluster: a cluster as the services reach it, through a Client.
carillon_library(client feed_jobs feed_services_copy)
carillon_reads_protos(feed_services_cluster)
carillon_compile_quickly(feed_services_cluster)
