-- Twenty queries about before, after, within, and sliding, for time_queries.py. A model wrote
-- them. $DAY is the midnight at which the logs of ten hosts begin (host_logs.sql).

-- the event before each error
SELECT b.service, count(*) FROM log e, LATERAL (SELECT x.service FROM log x
  WHERE x.host = e.host AND x.time < e.time ORDER BY x.time DESC LIMIT 1) b
WHERE e.level = 'error' GROUP BY 1 ORDER BY 1;

-- warnings in the ten seconds before each error
SELECT e.host, count(*) FROM log e JOIN log w ON w.host = e.host
  AND w.time >= e.time - interval '10 s' AND w.time < e.time
WHERE e.level = 'error' AND w.level = 'warn' GROUP BY 1 ORDER BY 1;

-- errors that no warning follows
SELECT count(*) FROM log e WHERE e.level = 'error' AND NOT EXISTS (SELECT 1 FROM log w
  WHERE w.level = 'warn' AND w.host = e.host AND w.time > e.time
    AND w.time <= e.time + interval '5 s');

-- events of each hour of a series
SELECT h, (SELECT count(*) FROM log x WHERE x.time >= h AND x.time < h + interval '1 hour')
FROM generate_series($DAY, $DAY + interval '23 hours', interval '1 hour') h ORDER BY h;

-- a week by minutes with zeros
SELECT count(*), min(n), max(n) FROM (SELECT m, count(x.ms) AS n
  FROM generate_series($DAY - interval '5 days', $DAY + interval '2 days', interval '1 min') m
  LEFT JOIN log x ON x.time >= m AND x.time < m + interval '1 min' GROUP BY m) t;

-- latency in the minute before each error
SELECT e.host, avg(b.n), avg(b.mean), avg(b.worst) FROM log e, LATERAL (
  SELECT count(*) AS n, avg(x.ms) AS mean, max(x.ms) AS worst FROM log x
  WHERE x.host = e.host AND x.time BETWEEN e.time - interval '1 min' AND e.time) b
WHERE e.level = 'error' GROUP BY 1 ORDER BY 1;

-- time until the next good event
SELECT e.service, avg(n.seconds) FROM log e LEFT JOIN LATERAL (
  SELECT extract(epoch FROM x.time - e.time) AS seconds FROM log x
  WHERE x.host = e.host AND x.service = e.service AND x.level = 'info' AND x.time > e.time
  ORDER BY x.time LIMIT 1) n ON true
WHERE e.level = 'error' GROUP BY 1 ORDER BY 1;

-- errors by the running version
SELECT (SELECT r.version FROM restart r WHERE r.host = e.host AND r.time <= e.time
  ORDER BY r.time DESC LIMIT 1) AS running, count(*)
FROM log e WHERE e.level = 'error' GROUP BY 1 ORDER BY 1;

-- latency before and after each restart
SELECT r.time, a.earlier, a.later FROM restart r, LATERAL (
  SELECT avg(x.ms) FILTER (WHERE x.time < r.time) AS earlier,
    avg(x.ms) FILTER (WHERE x.time >= r.time) AS later
  FROM log x WHERE x.host = r.host AND x.time > r.time - interval '30 min'
    AND x.time < r.time + interval '30 min') a ORDER BY 1;

-- errors of other hosts within a second
SELECT a.host, count(*) FROM log a JOIN log b ON b.host <> a.host
  AND b.time BETWEEN a.time - interval '1 s' AND a.time + interval '1 s'
WHERE a.level = 'error' AND b.level = 'error' GROUP BY 1 ORDER BY 1;

-- the slowest events before each error
SELECT s.service, count(*), sum(s.ms) FROM log e, LATERAL (SELECT x.service, x.ms FROM log x
  WHERE x.host = e.host AND x.time < e.time AND x.time > e.time - interval '30 s'
  ORDER BY x.ms DESC, x.time LIMIT 3) s
WHERE e.level = 'error' GROUP BY 1 ORDER BY 1;

-- bursts of errors
SELECT e.host, count(*) FROM log e WHERE e.level = 'error' AND (SELECT count(*) FROM log x
  WHERE x.level = 'error' AND x.host = e.host AND x.time <= e.time
    AND x.time > e.time - interval '1 min') >= 5 GROUP BY 1 ORDER BY 1;

-- events between two restarts
WITH runs AS (SELECT host, version, time AS began,
  lead(time) OVER (PARTITION BY host ORDER BY time) AS ended FROM restart)
SELECT r.version, count(*), avg(x.ms) FROM log x JOIN runs r ON r.host = x.host
  AND x.time >= r.began AND x.time < r.ended GROUP BY 1 ORDER BY 1;

-- users in the minute after each error
SELECT avg((SELECT count(DISTINCT x.user_id) FROM log x WHERE x.host = e.host AND x.time > e.time
  AND x.time < e.time + interval '1 min')) FROM log e WHERE e.level = 'error';

-- events shortly after an error
SELECT x.level, count(*) FROM log x WHERE EXISTS (SELECT 1 FROM log e WHERE e.level = 'error'
  AND e.host = x.host AND e.time < x.time AND e.time > x.time - interval '2 s')
GROUP BY 1 ORDER BY 1;

-- peak rate of a sliding minute
SELECT max(n) FROM (SELECT count(*) OVER (ORDER BY time RANGE interval '1 min' PRECEDING) AS n
  FROM log) t;

-- sliding share of errors
SELECT host, avg(share) FROM (SELECT host, 1.0 * count(*) FILTER (WHERE level = 'error') OVER w
  / count(*) OVER w AS share FROM log
  WINDOW w AS (PARTITION BY host ORDER BY time RANGE interval '5 min' PRECEDING)) t
GROUP BY 1 ORDER BY 1;

-- outliers among the last thousand
SELECT host, count(*) FROM (SELECT host, ms, avg(ms) OVER w AS mean, stddev(ms) OVER w AS spread
  FROM log WINDOW w AS (PARTITION BY host ORDER BY time
    ROWS BETWEEN 1000 PRECEDING AND 1 PRECEDING)) t
WHERE ms > mean + 3 * spread GROUP BY 1 ORDER BY 1;

-- local peaks of latency
SELECT host, count(*) FROM (SELECT host, ms, max(ms) OVER (PARTITION BY host ORDER BY time
  RANGE BETWEEN interval '15 s' PRECEDING AND interval '15 s' FOLLOWING) AS peak FROM log) t
WHERE ms = peak GROUP BY 1 ORDER BY 1;

-- the busiest coming hour of each service
SELECT service, max(busy) FROM (SELECT service, sum(ms) OVER (PARTITION BY service ORDER BY time
  RANGE BETWEEN CURRENT ROW AND interval '1 hour' FOLLOWING) AS busy FROM log) t
GROUP BY 1 ORDER BY 1;
