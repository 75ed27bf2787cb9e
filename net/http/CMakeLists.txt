# net/http: what all our HTTP has in common: the server of nodes and collectors, and our own requests.
find_package(CURL REQUIRED)
carillon_library(requests base tls CURL::libcurl Boost::headers Threads::Threads)
