# net/http: what all our HTTP has in common: the server of nodes and collectors, and our own requests.
carillon_library(net_tls PkgConfig::curl PkgConfig::nghttp2 Boost::headers)
