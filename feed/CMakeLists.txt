# feed: what follows the changes of a bucket: tail, hooks, consumer groups, exports.
carillon_library(simdjson::simdjson query)
add_subdirectory(hooks)
add_subdirectory(alerts)
add_subdirectory(groups)
add_subdirectory(jobs)
add_subdirectory(services)
