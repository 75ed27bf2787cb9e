# server/local: a narrow interface to the own node, for threads that may wait for its answers.
carillon_library(feed server_shell)
