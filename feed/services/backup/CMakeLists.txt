# feed/services/backup: the files of a backup, and what writes, checks, prunes, and restores them.
carillon_library(feed_services_copy feed_services_destination query)
