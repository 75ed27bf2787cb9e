# collector/copies: the spool of one collector on the disk of another (docs/design/0009): a plan
# (pure), what carries it out, and who keeps copies. Knows of the network only an interface.
carillon_library(storage)
