# net/tls: certificates, ours and whose we believe, for every connection that is encrypted.
carillon_library(base OpenSSL::SSL)
