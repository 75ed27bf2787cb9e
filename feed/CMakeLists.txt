# feed: what follows the changes of a bucket: tail, hooks, consumer groups, exports.
carillon_library(simdjson::simdjson query)
add_subdirectory(hooks)
add_subdirectory(groups)
add_subdirectory(destination)
add_subdirectory(exports)
add_subdirectory(jobs)
add_subdirectory(graphite)
add_subdirectory(copy)
