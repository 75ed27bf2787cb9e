# collector/host: what the machine is doing, from /proc: for the command line and the collector. Links base.
carillon_library(base)
carillon_compile_quickly(collector_host)
