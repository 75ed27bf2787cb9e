-- Sixty queries of an analyst who knows PostgreSQL, for first_queries.py. A model wrote them.
-- $DAY is the midnight at which the three days of events begin.

-- errors by service
SELECT service, count(*) AS requests, count(*) FILTER (WHERE status >= 500) AS errors,
  round(100.0 * count(*) FILTER (WHERE status >= 500) / count(*), 2) AS percent
FROM request GROUP BY service ORDER BY service;

-- daily users
SELECT date_trunc('day', time) AS day, count(DISTINCT user_id) AS users, count(*) AS requests
FROM request GROUP BY 1 ORDER BY 1;

-- sessions by a pause
WITH marked AS (
  SELECT user_id, time, CASE WHEN time - lag(time) OVER (PARTITION BY user_id ORDER BY time)
    <= interval '30 minutes' THEN 0 ELSE 1 END AS is_new
  FROM request)
SELECT sum(is_new) AS sessions, count(*) AS requests FROM marked;

-- length of sessions by a pause
WITH gaps AS (
  SELECT user_id, time, time - lag(time) OVER (PARTITION BY user_id ORDER BY time) AS gap
  FROM request),
numbered AS (
  SELECT user_id, time, sum(CASE WHEN gap IS NULL OR gap > interval '30 min' THEN 1 ELSE 0 END)
    OVER (PARTITION BY user_id ORDER BY time) AS session
  FROM gaps),
sessions AS (
  SELECT user_id, session, min(time) AS began, max(time) AS ended, count(*) AS views
  FROM numbered GROUP BY user_id, session)
SELECT date_trunc('day', began) AS day, count(*), avg(views),
  avg(extract(epoch FROM ended - began)) AS seconds
FROM sessions GROUP BY 1 ORDER BY 1;

-- bounce rate
SELECT count(*) AS sessions, avg(CASE WHEN views = 1 THEN 1.0 ELSE 0 END) AS bounced
FROM (SELECT session_id, count(*) AS views FROM request GROUP BY session_id) s;

-- views of a session
SELECT views, count(*) AS sessions
FROM (SELECT session_id, count(*) AS views FROM request GROUP BY 1) s GROUP BY 1 ORDER BY 1;

-- landing pages
SELECT path, count(*) FROM (
  SELECT *, row_number() OVER (PARTITION BY session_id ORDER BY time) AS n FROM request) r
WHERE n = 1 GROUP BY path ORDER BY 2 DESC, 1 LIMIT 10;

-- exit pages
SELECT path, count(*) FROM (
  SELECT DISTINCT ON (session_id) session_id, path FROM request ORDER BY session_id, time DESC) r
GROUP BY path ORDER BY 2 DESC, 1 LIMIT 10;

-- next page
SELECT path, next_path, count(*) FROM (
  SELECT path, lead(path) OVER (PARTITION BY session_id ORDER BY time) AS next_path
  FROM request) r
WHERE next_path IS NOT NULL GROUP BY 1, 2 ORDER BY 3 DESC, 1, 2 LIMIT 20;

-- paths of three pages
SELECT a, b, c, count(*) FROM (
  SELECT path AS a, lead(path) OVER w AS b, lead(path, 2) OVER w AS c
  FROM request WINDOW w AS (PARTITION BY user_id ORDER BY time)) r
WHERE c = '/checkout' GROUP BY a, b, c ORDER BY 4 DESC, 1, 2 LIMIT 10;

-- journeys
SELECT journey, count(*) FROM (
  SELECT session_id, string_agg(path, ' > ' ORDER BY time) AS journey
  FROM request GROUP BY session_id) s
GROUP BY journey ORDER BY 2 DESC, 1 LIMIT 10;

-- time on a page
SELECT path, round(avg(extract(epoch FROM next_time - time))::numeric, 1) AS seconds FROM (
  SELECT path, time, lead(time) OVER (PARTITION BY session_id ORDER BY time) AS next_time
  FROM request) r
GROUP BY path ORDER BY path;

-- longest sessions
SELECT session_id, extract(epoch FROM max(time) - min(time)) AS seconds, count(*)
FROM request GROUP BY session_id ORDER BY 2 DESC, 1 LIMIT 10;

-- funnel by flags
SELECT count(*) AS users, count(*) FILTER (WHERE searched) AS searched,
  count(*) FILTER (WHERE searched AND carted) AS carted,
  count(*) FILTER (WHERE searched AND carted AND paid) AS paid
FROM (SELECT user_id, bool_or(path = '/search') AS searched, bool_or(path = '/cart') AS carted,
  bool_or(path = '/checkout') AS paid FROM request GROUP BY user_id) u;

-- funnel in order
WITH a AS (SELECT user_id, min(time) AS t FROM request WHERE path = '/search' GROUP BY 1),
b AS (SELECT r.user_id, min(r.time) AS t FROM request r JOIN a USING (user_id)
  WHERE r.path = '/cart' AND r.time > a.t GROUP BY 1),
c AS (SELECT p.user_id, min(p.time) AS t FROM purchase p JOIN b USING (user_id)
  WHERE p.time > b.t GROUP BY 1)
SELECT (SELECT count(*) FROM a) AS searched, (SELECT count(*) FROM b) AS carted,
  (SELECT count(*) FROM c) AS bought;

-- funnel by joins
SELECT count(DISTINCT s.user_id) AS signed_up, count(DISTINCT c.user_id) AS carted,
  count(DISTINCT p.user_id) AS bought
FROM signup s
LEFT JOIN request c ON c.user_id = s.user_id AND c.path = '/cart' AND c.time > s.time
LEFT JOIN purchase p ON p.user_id = c.user_id AND p.time > c.time;

-- funnel by lateral
SELECT s.plan, count(*) AS signed_up, count(c.time) AS carted, count(p.time) AS bought
FROM signup s
LEFT JOIN LATERAL (SELECT time FROM request WHERE user_id = s.user_id AND path = '/cart'
  AND time > s.time ORDER BY time LIMIT 1) c ON true
LEFT JOIN LATERAL (SELECT time FROM purchase WHERE user_id = s.user_id AND time > c.time
  ORDER BY time LIMIT 1) p ON true
GROUP BY s.plan ORDER BY s.plan;

-- funnel as rows
SELECT 1 AS step, count(DISTINCT user_id) FROM signup
UNION ALL SELECT 2, count(DISTINCT user_id) FROM request WHERE path = '/cart'
UNION ALL SELECT 3, count(DISTINCT user_id) FROM purchase ORDER BY 1;

-- conversion by source
SELECT s.source, count(DISTINCT s.user_id) AS users, count(DISTINCT p.user_id) AS buyers,
  sum(p.amount) AS revenue
FROM signup s LEFT JOIN purchase p ON p.user_id = s.user_id GROUP BY 1 ORDER BY 1;

-- bought within an hour
SELECT count(*) FROM signup s WHERE EXISTS (
  SELECT 1 FROM purchase p WHERE p.user_id = s.user_id
    AND p.time BETWEEN s.time AND s.time + interval '1 hour');

-- never bought
SELECT plan, count(*) FROM signup s
WHERE NOT EXISTS (SELECT 1 FROM purchase p WHERE p.user_id = s.user_id) GROUP BY 1 ORDER BY 1;

-- abandoned carts
SELECT count(DISTINCT r.session_id) FROM request r
LEFT JOIN purchase p ON p.session_id = r.session_id
WHERE r.path = '/cart' AND p.session_id IS NULL;

-- time to the first purchase
SELECT s.plan, count(*), avg(extract(epoch FROM p.first - s.time)) AS seconds
FROM signup s JOIN (SELECT user_id, min(time) AS first FROM purchase GROUP BY 1) p USING (user_id)
GROUP BY 1 ORDER BY 1;

-- last page before a purchase
SELECT page, count(*), sum(amount) FROM (
  SELECT p.amount, (SELECT r.path FROM request r WHERE r.user_id = p.user_id AND r.time < p.time
    ORDER BY r.time DESC LIMIT 1) AS page
  FROM purchase p) t
GROUP BY page ORDER BY 2 DESC, 1 LIMIT 10;

-- first touch
WITH first_touch AS (
  SELECT DISTINCT user_id,
    first_value(referrer) OVER (PARTITION BY user_id ORDER BY time) AS referrer
  FROM request)
SELECT f.referrer, count(*), sum(p.amount)
FROM purchase p JOIN first_touch f ON f.user_id = p.user_id GROUP BY 1 ORDER BY 1;

-- retention of cohorts
WITH firsts AS (SELECT user_id, min(time)::date AS cohort FROM request GROUP BY 1),
active AS (SELECT DISTINCT user_id, time::date AS day FROM request)
SELECT cohort, day - cohort AS days_later, count(*)
FROM firsts JOIN active USING (user_id) GROUP BY 1, 2 ORDER BY 1, 2;

-- retention after the signup
SELECT date_trunc('day', s.time) AS cohort, count(DISTINCT s.user_id) AS users,
  count(DISTINCT r.user_id) AS returned
FROM signup s LEFT JOIN request r ON r.user_id = s.user_id
  AND r.time >= s.time + interval '1 day' AND r.time < s.time + interval '2 days'
GROUP BY 1 ORDER BY 1;

-- back the next day
WITH days AS (SELECT DISTINCT user_id, date_trunc('day', time) AS day FROM request)
SELECT a.day, count(*) AS users, count(b.user_id) AS back
FROM days a LEFT JOIN days b ON b.user_id = a.user_id AND b.day = a.day + interval '1 day'
GROUP BY 1 ORDER BY 1;

-- new and returning
SELECT date_trunc('day', time) AS day,
  count(DISTINCT user_id) FILTER (WHERE date_trunc('day', first) = date_trunc('day', time)) AS new,
  count(DISTINCT user_id) FILTER (WHERE date_trunc('day', first) < date_trunc('day', time)) AS old
FROM (SELECT user_id, time, min(time) OVER (PARTITION BY user_id) AS first FROM request) r
GROUP BY 1 ORDER BY 1;

-- churned
SELECT count(*) FROM (
  SELECT user_id FROM request WHERE time < $DAY + interval '1 day'
  EXCEPT SELECT user_id FROM request WHERE time >= $DAY + interval '1 day') u;

-- streaks of days
SELECT days, count(*) FROM (
  SELECT user_id, count(*) AS days FROM (
    SELECT user_id, day - (row_number() OVER (PARTITION BY user_id ORDER BY day))::int AS island
    FROM (SELECT DISTINCT user_id, time::date AS day FROM request) d) i
  GROUP BY user_id, island) s
GROUP BY 1 ORDER BY 1;

-- users of the last 6 hours
SELECT h, count(DISTINCT r.user_id)
FROM generate_series($DAY + interval '6 hours', $DAY + interval '3 days', interval '3 hours') h
JOIN request r ON r.time > h - interval '6 hours' AND r.time <= h GROUP BY h ORDER BY h;

-- users so far
SELECT hour, sum(count(*)) OVER (ORDER BY hour) AS users
FROM (SELECT user_id, date_trunc('hour', min(time)) AS hour FROM request GROUP BY 1) f
GROUP BY hour ORDER BY hour;

-- hours with zeros
SELECT h, count(r.status) AS errors, coalesce(avg(r.ms), 0) AS ms
FROM generate_series($DAY - interval '2 hours', $DAY + interval '3 days', interval '1 hour') h
LEFT JOIN request r ON date_trunc('hour', r.time) = h AND r.status >= 500 GROUP BY h ORDER BY h;

-- silent hours of each service
SELECT s.service, count(*) AS hours
FROM (SELECT DISTINCT service FROM request) s
CROSS JOIN generate_series($DAY, $DAY + interval '71 hours', interval '1 hour') h
LEFT JOIN deploy d ON d.service = s.service AND date_trunc('hour', d.time) = h
WHERE d.service IS NULL GROUP BY 1 ORDER BY 1;

-- gaps of a host
SELECT host, extract(epoch FROM max(gap)) AS seconds FROM (
  SELECT host, time - lag(time) OVER (PARTITION BY host ORDER BY time) AS gap FROM request) r
GROUP BY host ORDER BY 2 DESC, 1 LIMIT 5;

-- longest absences
SELECT user_id, previous, time FROM (
  SELECT user_id, time, lag(time) OVER (PARTITION BY user_id ORDER BY time) AS previous
  FROM request) r
WHERE previous IS NOT NULL ORDER BY time - previous DESC, user_id LIMIT 10;

-- errors in a row
SELECT count(DISTINCT user_id) FROM (
  SELECT user_id, status, lag(status) OVER (PARTITION BY user_id ORDER BY time) AS before
  FROM request) r
WHERE status >= 500 AND before >= 500;

-- retries
SELECT a.service, count(*) FROM request a JOIN request b ON b.user_id = a.user_id
  AND b.path = a.path AND b.time > a.time AND b.time <= a.time + interval '5 minutes'
WHERE a.status >= 500 GROUP BY 1 ORDER BY 1;

-- bursts
SELECT n, count(*) FROM (
  SELECT count(*) OVER (PARTITION BY user_id ORDER BY time
    RANGE BETWEEN interval '5 minutes' PRECEDING AND CURRENT ROW) AS n FROM request) r
GROUP BY n ORDER BY n;

-- slowest of each service
SELECT service, path, ms, time FROM (
  SELECT *, row_number() OVER (PARTITION BY service ORDER BY ms DESC, time) AS n FROM request) r
WHERE n <= 3 ORDER BY service, n;

-- top pages of each country
SELECT * FROM (
  SELECT country, path, count(*) AS views,
    rank() OVER (PARTITION BY country ORDER BY count(*) DESC) AS place
  FROM request GROUP BY country, path) t
WHERE place <= 3 ORDER BY country, place, path;

-- last errors of each service
SELECT s.service, e.time, e.path FROM (SELECT DISTINCT service FROM deploy) s,
LATERAL (SELECT time, path FROM request r WHERE r.service = s.service AND status >= 500
  ORDER BY time DESC LIMIT 2) e
ORDER BY 1, 2;

-- top customers
SELECT p.user_id, s.plan, sum(p.amount) AS spent, count(*) AS orders
FROM purchase p JOIN signup s ON s.user_id = p.user_id
GROUP BY 1, 2 ORDER BY spent DESC, 1 LIMIT 10;

-- deciles of spending
SELECT decile, count(*), sum(spent) FROM (
  SELECT sum(amount) AS spent, ntile(10) OVER (ORDER BY sum(amount) DESC, user_id) AS decile
  FROM purchase GROUP BY user_id) u
GROUP BY 1 ORDER BY 1;

-- slower than usual
SELECT r.service, count(*) FROM request r
JOIN (SELECT path, avg(ms) AS usual FROM request GROUP BY path) a ON a.path = r.path
WHERE r.ms > 5 * a.usual GROUP BY 1 ORDER BY 1;

-- slower than the user's average
SELECT device, count(*) FROM (
  SELECT device, ms, avg(ms) OVER (PARTITION BY user_id) AS usual FROM request) r
WHERE ms > 3.001 * usual GROUP BY 1 ORDER BY 1;

-- share of each page
SELECT path, count(*), to_char(100.0 * count(*) / sum(count(*)) OVER (), 'FM990.0') AS percent,
  pg_size_pretty(sum(bytes)) AS sent
FROM request GROUP BY path ORDER BY 2 DESC, 1 LIMIT 10;

-- before and after a deploy
SELECT d.service, d.version, avg(r.ms) FILTER (WHERE r.time < d.time) AS before,
  avg(r.ms) FILTER (WHERE r.time >= d.time) AS after
FROM deploy d JOIN request r ON r.service = d.service
  AND r.time BETWEEN d.time - interval '30 minutes' AND d.time + interval '30 minutes'
GROUP BY 1, 2 ORDER BY 1, 2;

-- errors of each version
WITH versions AS (
  SELECT service, version, time AS since,
    lead(time) OVER (PARTITION BY service ORDER BY time) AS until
  FROM deploy)
SELECT v.service, v.version, count(*), sum(CASE WHEN r.status >= 500 THEN 1 ELSE 0 END) AS errors
FROM request r JOIN versions v ON v.service = r.service AND r.time >= v.since
  AND (r.time < v.until OR v.until IS NULL)
GROUP BY 1, 2 ORDER BY 1, 2;

-- activity before and after the first purchase
WITH firsts AS (SELECT user_id, min(time) AS bought FROM purchase GROUP BY 1)
SELECT CASE WHEN r.time < f.bought THEN 'before' ELSE 'after' END AS period, count(*), avg(r.ms)
FROM request r JOIN firsts f USING (user_id) GROUP BY 1 ORDER BY 1;

-- against the day before
WITH hourly AS (SELECT date_trunc('hour', time) AS hour, count(*) AS n FROM request GROUP BY 1)
SELECT a.hour, a.n, b.n AS yesterday, round(100.0 * (a.n - b.n) / b.n, 1) AS change
FROM hourly a JOIN hourly b ON b.hour = a.hour - interval '1 day' ORDER BY 1;

-- moving average
SELECT hour, revenue, avg(revenue) OVER (ORDER BY hour ROWS 5 PRECEDING) AS smooth,
  sum(revenue) OVER (ORDER BY hour) AS total
FROM (SELECT date_trunc('hour', time) AS hour, sum(amount) AS revenue FROM purchase GROUP BY 1) h
ORDER BY hour;

-- latency classes
SELECT c.name, count(*), count(DISTINCT r.host)
FROM (VALUES ('fast', 0, 50), ('fine', 50, 300), ('slow', 300, 1000000)) c(name, low, high)
LEFT JOIN request r ON r.ms >= c.low AND r.ms < c.high GROUP BY 1 ORDER BY 1;

-- pages of buyers
SELECT path, count(*) FROM request WHERE user_id IN (SELECT user_id FROM purchase)
GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;

-- requests by plan
SELECT s.plan, r.device, count(*), avg(r.ms) FROM request r LEFT JOIN signup s USING (user_id)
GROUP BY ROLLUP (s.plan, r.device) ORDER BY 1, 2, 3;

-- time between orders
SELECT n, count(*), avg(extract(epoch FROM pause)) FROM (
  SELECT row_number() OVER w AS n, time - lag(time) OVER w AS pause
  FROM purchase WINDOW w AS (PARTITION BY user_id ORDER BY time)) p
GROUP BY n ORDER BY n;

-- best products
SELECT item->>'sku' AS sku, sum((item->>'quantity')::int) AS sold
FROM purchase, jsonb_array_elements(items) item GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;

-- size of an order
SELECT (SELECT sum((i->>'quantity')::int) FROM jsonb_array_elements(items) i) AS pieces, count(*)
FROM purchase GROUP BY 1 ORDER BY 1;

-- timeline of all events
SELECT previous, count(*) FROM (
  SELECT what, lag(what) OVER (PARTITION BY user_id ORDER BY time) AS previous FROM (
    SELECT user_id, time, path AS what FROM request
    UNION ALL SELECT user_id, time, 'signup' FROM signup
    UNION ALL SELECT user_id, time, 'purchase' FROM purchase) e) t
WHERE what = 'purchase' GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;
