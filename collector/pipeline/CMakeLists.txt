# collector/pipeline: from an accepted request to a committed second: two logs, a batcher (pure), a
# scheduler (pure), a sender. Knows of the store only the calls that it makes.
carillon_library(base_chunk collector_copies PkgConfig::sodium)
