# feed/exports: files of events, to a folder or to S3.
carillon_library(feed_groups query net_http simdjson::simdjson zstd::libzstd_shared ZLIB::ZLIB OpenSSL::Crypto)
