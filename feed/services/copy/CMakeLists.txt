# feed/services/copy: the copier behind replication, backup, and restore. Pure.
carillon_library(base_chunk)
