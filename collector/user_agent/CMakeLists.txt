# collector/user_agent: what a browser, its system, and its device are called, from the User-Agent
# and uap-core's rules. Pure: the rules' text comes as an argument.
carillon_library(base PkgConfig::re2_library yaml-cpp)
