# feed/groups: what a consumer group is, what it has had, and who works at what: pure.
carillon_library(base simdjson::simdjson)
carillon_compile_quickly(feed_groups)
