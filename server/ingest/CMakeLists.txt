# server/ingest: turns posted events, blobs, and writers' seconds into committed chunks.
carillon_library(base_ingest feed_jobs server_local server_shell Boost::headers)
