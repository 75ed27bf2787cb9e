# feed/services/graphite: sends the values of a view to Graphite's carbon, and again when they change.
carillon_library(client query net_http)
carillon_compile_quickly(feed_services_graphite)
