# collector/tail: files that other programs write, as events: what to read next (pure), positions
# that survive a crash, and the thread that reads. Knows of the pipeline only its requests.
carillon_library(collector_dialects collector_formats collector_pipeline)
