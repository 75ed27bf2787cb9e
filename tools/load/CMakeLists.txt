# tools/load: reads the files that `carillon load` takes, and times in arguments.
find_package(Iconv REQUIRED)  # part of glibc, unless GNU libiconv's header comes first
carillon_library(base_chunk base_ingest collector_formats ZLIB::ZLIB PkgConfig::archive
  Iconv::Iconv)
