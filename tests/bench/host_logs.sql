-- The logs of ten hosts, for DuckDB. $EVENTS is their number, and $DAY their first midnight. The
-- rate is 1.2 million events a day, and no two of a type have the same time.
CREATE MACRO pick(n, salt, choices) AS (hash(n * 64 + salt) % choices)::int;

CREATE TABLE log AS
SELECT $DAY + to_microseconds(n * 72000 + pick(n, 0, 72000)) AS time,
  'host-' || pick(n, 1, 10) AS host,
  ['api', 'auth', 'cart', 'mail', 'search', 'web'][1 + pick(n, 2, 6)] AS service,
  CASE WHEN pick(n, 3, 100) < 3 THEN 'error' WHEN pick(n, 3, 100) < 10 THEN 'warn' ELSE 'info' END
    AS level,
  5 + pick(n, 4, 1 + pick(n, 5, 2000)) AS ms, pick(n, 6, 5000) AS user_id
FROM range($EVENTS) t(n) ORDER BY time;

CREATE TABLE restart AS
SELECT $DAY + to_seconds(n * 360 + pick(n, 7, 360)) AS time, 'host-' || n % 10 AS host,
  'v' || 100 + n // 10 AS version
FROM range($EVENTS // 5000) t(n) ORDER BY time;
