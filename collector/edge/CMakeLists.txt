# collector/edge: what clients send, by HTTP and other ways: between them and the dialects, tenants,
# and pipeline. Decides nothing about events.
carillon_library(collector_tenant collector_copies net_http prometheus-cpp::core simdjson::simdjson)
