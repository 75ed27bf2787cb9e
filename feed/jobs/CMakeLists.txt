# feed/jobs: work that the cluster finishes by itself: deleting events and removing buckets. Pure.
carillon_library(feed feed_groups)
carillon_compile_quickly(feed_jobs)
