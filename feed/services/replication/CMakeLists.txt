# feed/services/replication: the order in which a replication copies, and what it seals. Pure.
carillon_library(feed_services_copy)
