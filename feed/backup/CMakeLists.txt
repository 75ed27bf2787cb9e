# feed/backup: the files of a backup, and what writes, checks, prunes, and restores them.
carillon_library(feed_copy feed_destination query)
