# server/feed: what follows the changes of a bucket inside a node: views, hooks, consumer groups.
carillon_library(server_feed hooks groups requests proto server_query)
