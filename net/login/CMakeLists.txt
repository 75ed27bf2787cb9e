# net/login: how a caller says who it is, and what is kept to check it: passwords, tokens, the header.
# Pure: no clock, no chance, no I/O.
carillon_library(base OpenSSL::Crypto)
