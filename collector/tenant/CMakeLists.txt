# collector/tenant: whose a request is, how much it may send, and what becomes of its events. Pure:
# time comes as an argument, files are read by whoever calls.
carillon_library(ring collector_dialects collector_user_agent tomlplusplus::tomlplusplus)
