#server / ingest : turns the body of POST / v1 / events into committed chunks.
carillon_library(base_ingest server_shell Boost::headers)
