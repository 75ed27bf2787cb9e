# feed/services/history: what works on backups and exports without a cluster: erasure, and SQL.
carillon_library(feed_alerts feed_hooks feed_services_backup feed_services_exports query)
