# server/access: who a caller is, and what it may do. One table names the right for every call.
carillon_library(ring net_login net_tls PkgConfig::sodium)
