# feed/hooks: what a hook is, what it has had, and its stored results. Pure.
carillon_library(base_ingest feed simdjson::simdjson PkgConfig::curl)
carillon_compile_quickly(feed_hooks)
