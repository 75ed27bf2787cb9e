# feed/services: what carries events out of a cluster, or between two. They run outside the nodes.
add_subdirectory(destination)
add_subdirectory(exports)
add_subdirectory(graphite)
add_subdirectory(copy)
add_subdirectory(cluster)
add_subdirectory(replication)
add_subdirectory(backup)
add_subdirectory(history)
