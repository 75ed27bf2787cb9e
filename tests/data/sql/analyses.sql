-- Queries that PostgreSQL judges (sql_analyses_test.py), one a line. RECENT is a bound on time.
-- Rows are compared in their order if the query ends with an ORDER BY of its own.

-- Window functions
SELECT page, round(100.0 * count(*) / sum(count(*)) OVER (), 1) FROM events WHERE RECENT GROUP BY 1 ORDER BY 1
SELECT time::date, sum(sum(price)) OVER (ORDER BY time::date) FROM events WHERE RECENT GROUP BY 1 ORDER BY 1
SELECT date_trunc('hour', time) h, count(*) - lag(count(*)) OVER (ORDER BY date_trunc('hour', time)) FROM events WHERE RECENT GROUP BY 1 ORDER BY 1
SELECT h, avg(n) OVER (ORDER BY h ROWS 5 PRECEDING), max(n) OVER (ORDER BY h ROWS BETWEEN 2 PRECEDING AND 1 FOLLOWING) FROM (SELECT date_trunc('hour', time) h, count(*) n FROM events WHERE RECENT GROUP BY 1) x ORDER BY 1
SELECT * FROM (SELECT geo_country, page, count(*) n, row_number() OVER (PARTITION BY geo_country ORDER BY count(*) DESC, page) r FROM events WHERE RECENT GROUP BY 1, 2) x WHERE r <= 2 ORDER BY 1, 4
SELECT page, next, count(*) FROM (SELECT page, lead(page) OVER (PARTITION BY visitor ORDER BY time) AS next FROM events WHERE RECENT) p GROUP BY 1, 2 ORDER BY 1, 2
SELECT count(*), avg(n) FROM (SELECT visitor, visit, count(*) n FROM (SELECT visitor, sum(is_new) OVER (PARTITION BY visitor ORDER BY time) visit FROM (SELECT visitor, time, CASE WHEN time - lag(time) OVER (PARTITION BY visitor ORDER BY time) <= interval '3 hours' THEN 0 ELSE 1 END is_new FROM events WHERE RECENT) a) b GROUP BY 1, 2) c
SELECT id, rank() OVER w, dense_rank() OVER w, percent_rank() OVER w, cume_dist() OVER w, count(*) OVER w FROM events WHERE RECENT WINDOW w AS (PARTITION BY page ORDER BY status DESC)
SELECT id, ntile(7) OVER (ORDER BY id), ntile(5000) OVER (ORDER BY id), lag(ms, 3, -1) OVER (w ORDER BY id), lead(time, -2) OVER (w ORDER BY id) FROM events WHERE RECENT WINDOW w AS (PARTITION BY host)
SELECT id, first_value(page) OVER w, last_value(page) OVER w, nth_value(page, 3) OVER w, last_value(id) OVER (w ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING) FROM events WHERE RECENT WINDOW w AS (PARTITION BY visitor ORDER BY time)
SELECT id, count(*) OVER (PARTITION BY host ORDER BY time RANGE BETWEEN interval '1 hour' PRECEDING AND '10 min' FOLLOWING) FROM events WHERE RECENT
SELECT id, count(*) OVER (ORDER BY price DESC NULLS LAST RANGE BETWEEN 5 PRECEDING AND 2 FOLLOWING), sum(bytes) OVER (ORDER BY price RANGE BETWEEN 1 FOLLOWING AND UNBOUNDED FOLLOWING) FROM events WHERE RECENT AND status = 200
SELECT id, sum(bytes) OVER (ORDER BY status GROUPS BETWEEN 1 PRECEDING AND 1 PRECEDING), count(*) FILTER (WHERE ms > 50) OVER (ORDER BY id ROWS BETWEEN 3 FOLLOWING AND 1 FOLLOWING), stddev(ms) OVER (ORDER BY id ROWS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING) FROM events WHERE RECENT
SELECT id, string_agg(page, '>') OVER (PARTITION BY visitor ORDER BY time DESC ROWS 2 PRECEDING) FROM events WHERE RECENT
SELECT DISTINCT visitor, first_value(page) OVER (PARTITION BY visitor ORDER BY time) FROM events WHERE RECENT
SELECT visitor, page, geo_country FROM (SELECT *, row_number() OVER (PARTITION BY visitor ORDER BY time DESC) r FROM events WHERE RECENT) x WHERE r = 1
SELECT row_number() OVER (), id FROM (SELECT id FROM events WHERE RECENT ORDER BY id DESC) x
SELECT row_number() OVER (), page FROM (SELECT page FROM events WHERE RECENT GROUP BY 1 ORDER BY count(*), 1) x
SELECT page FROM events WHERE RECENT GROUP BY 1 HAVING count(*) > 5 ORDER BY rank() OVER (ORDER BY sum(bytes)) LIMIT 2 OFFSET 1
SELECT count(*) OVER (), sum(count(*)) OVER () FROM events WHERE RECENT AND status = 1

-- DISTINCT
SELECT DISTINCT ON (host) host, time, status FROM events WHERE RECENT ORDER BY host, time DESC
SELECT DISTINCT ON (1, geo_country) page, id, price FROM events WHERE RECENT ORDER BY 1, geo_country DESC, price DESC NULLS LAST, id LIMIT 9
SELECT DISTINCT ON (geo_country) geo_country, page, count(*) FROM events WHERE RECENT GROUP BY 1, 2 ORDER BY 1, 3 DESC, 2
SELECT page, count(*) FROM (SELECT DISTINCT ON (visitor) * FROM events WHERE RECENT ORDER BY visitor, time) x GROUP BY 1
SELECT DISTINCT count(*) FROM events WHERE RECENT GROUP BY visitor ORDER BY 1

-- Subqueries
SELECT page, count(*)::float / (SELECT count(*) FROM events WHERE RECENT), 100 * count(*) / (SELECT count(*) FROM events WHERE RECENT) FROM events WHERE RECENT GROUP BY 1
SELECT count(*) FROM events WHERE RECENT AND ms > (SELECT avg(ms) FROM events WHERE RECENT)
SELECT count(*) FROM events WHERE time > (SELECT max(time) FROM events WHERE RECENT) - interval '5 hours'
SELECT (SELECT page FROM events WHERE RECENT AND status = 1), (SELECT max(time)::date FROM events WHERE RECENT), EXISTS (SELECT FROM events WHERE RECENT), NOT EXISTS (SELECT 1 FROM events WHERE RECENT AND status = 1)
SELECT time::date, page, count(*) FROM events WHERE RECENT AND page IN (SELECT page FROM events WHERE RECENT GROUP BY 1 ORDER BY count(*) DESC, 1 LIMIT 2) GROUP BY 1, 2
SELECT visitor IN (SELECT visitor FROM events WHERE RECENT AND status = 503), count(*) FROM events WHERE RECENT GROUP BY 1
SELECT count(*) FROM events WHERE RECENT AND visitor NOT IN (SELECT visitor FROM events WHERE RECENT AND status = 503)
SELECT price NOT IN (SELECT price FROM events WHERE RECENT AND status = 404), price IN (SELECT 1 WHERE false), price <> ALL (SELECT 7), count(*) FROM events WHERE RECENT GROUP BY 1, 2, 3
SELECT count(*) FROM events WHERE RECENT AND (host, time) IN (SELECT host, max(time) FROM events WHERE RECENT GROUP BY 1)
SELECT page FROM events WHERE RECENT GROUP BY 1 HAVING count(*) >= ALL (SELECT count(*) FROM events WHERE RECENT GROUP BY page)
SELECT count(*) FROM events WHERE RECENT AND customer IN (SELECT id FROM customers WHERE plan = 'pro')
SELECT count(DISTINCT visitor) FROM events e WHERE RECENT AND subtype = 'cart' AND NOT EXISTS (SELECT 1 FROM events p WHERE RECENT AND p.visitor = e.visitor AND p.subtype = 'purchase')
SELECT count(*) FROM events v WHERE RECENT AND subtype = 'view' AND EXISTS (SELECT 1 FROM events c WHERE RECENT AND subtype = 'cart' AND v.visitor = c.visitor AND v.time < c.time AND EXISTS (SELECT 1 FROM events p WHERE RECENT AND subtype = 'purchase' AND visitor = c.visitor AND time > c.time))
SELECT c.id, (SELECT count(*) FROM events WHERE RECENT AND customer = c.id), (SELECT page FROM events WHERE RECENT AND customer = c.id ORDER BY time DESC LIMIT 1) FROM customers c
SELECT (SELECT plan FROM customers WHERE id = customer), count(*) FROM events WHERE RECENT GROUP BY 1
SELECT code, (SELECT max(ms) FROM events WHERE RECENT AND status = code) FROM (VALUES (404), (1)) v(code)
SELECT count(*) FROM events e WHERE RECENT AND ms > (SELECT 2 * avg(ms) FROM events x WHERE RECENT AND x.page = e.page)
SELECT count(*) FROM events c WHERE RECENT AND subtype = 'cart' AND EXISTS (SELECT 1 FROM events p WHERE RECENT AND subtype = 'purchase' AND p.visitor = c.visitor AND p.time BETWEEN c.time AND c.time + interval '6 hours')
WITH v AS (SELECT visitor, min(time) t FROM events WHERE RECENT GROUP BY 1) SELECT visitor, (SELECT min(time) FROM events e WHERE RECENT AND e.visitor = v.visitor AND subtype = 'cart' AND time > t), (SELECT time FROM events e WHERE RECENT AND status = 503 AND t >= time ORDER BY time DESC LIMIT 1) FROM v
SELECT id, (SELECT 1 + count(*) FROM events o WHERE RECENT AND o.host = e.host AND o.price > e.price) FROM events e WHERE RECENT AND status = 404
SELECT string_agg(page, ','), count(*) OVER () FROM (SELECT page FROM events WHERE RECENT GROUP BY 1 ORDER BY 1 DESC) x
SELECT * FROM (SELECT id FROM events WHERE RECENT ORDER BY id) x LIMIT 3
SELECT max(ms) FROM (SELECT id, ms, host FROM events WHERE RECENT AND page = 'home' AND subtype = 'cart') x WHERE host > 'web-2'
SELECT count(*), sum((SELECT count(*) FROM events o WHERE RECENT AND o.visitor = e.visitor AND e.page <> o.page)) FROM events e WHERE RECENT AND EXISTS (SELECT FROM events o WHERE RECENT AND status = 503 AND o.visitor = e.visitor AND o.id <> e.id)
SELECT ARRAY(SELECT DISTINCT page FROM events WHERE RECENT ORDER BY 1 DESC)

-- Joins
WITH d AS (SELECT DISTINCT visitor, time::date AS day FROM events WHERE RECENT), f AS (SELECT visitor, min(day) AS first FROM d GROUP BY 1) SELECT first, day - first, count(*) FROM d JOIN f USING (visitor) GROUP BY 1, 2 ORDER BY 1, 2
SELECT plan, count(*), sum(price), count(DISTINCT visitor) FROM events e JOIN customers c ON c.id = e.customer WHERE RECENT GROUP BY 1
SELECT c.plan, page, count(*) FROM customers c JOIN events e ON c.id = e.customer WHERE RECENT AND c.name LIKE '%1%' GROUP BY 1, 2
SELECT e.id, coalesce(c.name, 'none'), c.id IS NULL FROM events e LEFT JOIN customers c ON c.id = e.customer AND c.plan = 'pro' WHERE RECENT ORDER BY time DESC LIMIT 30
SELECT c.name, count(e.id), max(e.ms) FROM customers c LEFT JOIN events e ON c.id = e.customer AND RECENT AND e.status >= 500 GROUP BY 1
SELECT c.name, count(*) FROM customers c LEFT JOIN events e ON c.id = e.customer WHERE RECENT GROUP BY 1
SELECT c.name, count(page) FROM events e RIGHT JOIN customers c ON c.id = e.customer AND RECENT AND status = 503 GROUP BY 1
SELECT count(*) FROM events e LEFT JOIN customers c ON c.id = e.customer WHERE RECENT AND c.id IS NULL
SELECT count(*), count(c.id) FROM events e LEFT JOIN customers c ON c.id = e.customer AND e.status = 200 WHERE RECENT
SELECT label, discount, count(*) FROM events e, customers c, (VALUES ('pro', 0.1), ('free', 0)) p(plan, discount), (VALUES (404, 'missing'), (500, 'broken')) s(code, label) WHERE RECENT AND c.id = e.customer AND p.plan = c.plan AND code = status GROUP BY 1, 2
SELECT label, count(*), avg(ms) FROM events JOIN (VALUES (404, 'a'), (404, 'b'), (500, 'a'), (NULL, 'c')) v(code, label) ON code = status WHERE RECENT GROUP BY 1
SELECT label, count(*), sum(bytes) FROM events JOIN (VALUES (0, 20, 'fast'), (20, 1e9, 'slow')) v(low, high, label) ON ms >= low AND ms < high WHERE RECENT GROUP BY 1
SELECT count(*) FROM events, (VALUES (1), (2)) v(n) WHERE RECENT AND status = 1
WITH total AS (SELECT count(*) n FROM events WHERE RECENT) SELECT page, 100.0 * count(*) / n FROM events CROSS JOIN total WHERE RECENT GROUP BY page, n
WITH p(since) AS (SELECT max(time) - interval '1 day' FROM events WHERE RECENT) SELECT count(*) FROM events, p WHERE time >= since
WITH a AS (SELECT host, count(*) n FROM events WHERE RECENT AND status = 503 AND ms > 40 GROUP BY 1), b AS (SELECT host, count(*) m FROM events WHERE RECENT AND status = 500 AND ms > 40 GROUP BY 1) SELECT * FROM a FULL JOIN b USING (host)
SELECT * FROM (VALUES (1), (2)) a(x) FULL JOIN (VALUES (2), (3)) b(y) ON x = y RIGHT JOIN (VALUES (1), (3), (4)) c(z) ON z = coalesce(x, y) WHERE y IS NULL OR z > 1
SELECT count(*), count(DISTINCT a.visitor) FROM events a JOIN events b ON a.visitor = b.visitor AND b.time > a.time AND b.time < a.time + interval '6 hours' WHERE a.time > now() - interval '8 days' AND b.time > now() - interval '8 days' AND a.subtype = 'cart' AND b.subtype = 'purchase'
WITH e AS (SELECT * FROM events WHERE RECENT), v AS (SELECT visitor, min(time) t FROM e WHERE subtype = 'view' GROUP BY 1), c AS (SELECT e.visitor, min(e.time) t FROM e JOIN v ON v.visitor = e.visitor AND e.time > v.t WHERE subtype = 'cart' GROUP BY 1) SELECT count(v.t), count(c.t), avg(c.t - v.t) > interval '0' FROM v LEFT JOIN c USING (visitor)
SELECT code, count(one), count(*) FROM (VALUES (503), (1)) v(code) LEFT JOIN (SELECT status, 1 AS one FROM events WHERE RECENT) e ON status = code GROUP BY 1
SELECT a.*, b.n FROM (SELECT page, count(*) n FROM events WHERE RECENT GROUP BY 1) a JOIN (SELECT page, count(*) n FROM events WHERE RECENT AND status = 200 GROUP BY 1) b ON a.page = b.page
WITH x(a, b) AS (SELECT page AS b, ms AS a FROM events WHERE RECENT) SELECT c, max(b) FROM x AS y(c) GROUP BY 1

-- Series
SELECT g, coalesce(n, 0) FROM generate_series(date_trunc('day', now()) - interval '2 days', date_trunc('day', now()), '30 min') g LEFT JOIN (SELECT date_bin('30 min', time, '2000-01-01') t, count(*) n FROM events WHERE RECENT AND status = 503 GROUP BY 1) x ON t = g ORDER BY 1
SELECT g.h, count(e.id) FROM generate_series(date_trunc('day', now()) - interval '1 day', date_trunc('day', now()), interval '1 hour') AS g(h) LEFT JOIN events e ON date_trunc('hour', e.time) = g.h AND e.status = 404 GROUP BY 1 ORDER BY 1
SELECT d::date, count(DISTINCT visitor) FROM generate_series(current_date - 6, current_date, '1 day') d LEFT JOIN events ON time >= d - interval '1 day' AND time < d + interval '1 day' GROUP BY 1 ORDER BY 1
WITH r AS (SELECT min(time)::date lo, max(time)::date hi FROM events WHERE RECENT) SELECT d, page FROM r, generate_series(lo, hi, interval '1 day') d CROSS JOIN (SELECT DISTINCT page FROM events WHERE RECENT) p
SELECT n, n / 2, i FROM generate_series(9, 1, -3) WITH ORDINALITY AS s(n, i)
SELECT generate_series(0, 1, 0.1)
SELECT * FROM generate_series(timestamp '2026-01-31', '2026-05-01', '1 month')

-- UNION, INTERSECT, EXCEPT, and VALUES
SELECT 'slow', count(*) FROM events WHERE RECENT AND ms > 50 UNION ALL SELECT 'broken', count(*) FROM events WHERE RECENT AND status >= 500 UNION ALL SELECT 'none', NULL
SELECT page AS name FROM events WHERE RECENT UNION SELECT plan FROM customers UNION SELECT 'home' ORDER BY name DESC LIMIT 5
SELECT count(*) FROM (SELECT visitor FROM events WHERE RECENT AND status = 404 INTERSECT SELECT visitor FROM events WHERE RECENT AND subtype = 'purchase') x
SELECT visitor FROM events WHERE RECENT EXCEPT SELECT visitor FROM events WHERE RECENT AND subtype = 'purchase'
SELECT host FROM events WHERE RECENT AND status = 404 EXCEPT ALL SELECT host FROM events WHERE RECENT AND status = 500
SELECT host, price FROM events WHERE RECENT AND status = 404 INTERSECT ALL SELECT host, price FROM events WHERE RECENT AND status = 500
(SELECT id FROM events WHERE RECENT ORDER BY ms, id LIMIT 2) UNION ALL (SELECT id FROM events WHERE RECENT ORDER BY ms DESC, id LIMIT 2)
VALUES (1, 'a'), (2.5, NULL), (-3, 'c') ORDER BY 1

-- Grouping sets
SELECT page, status, count(*), sum(price), min(time) FROM events WHERE RECENT GROUP BY ROLLUP (1, 2) ORDER BY 1, 2
SELECT page, geo_country, grouping(page, geo_country), avg(ms), count(DISTINCT visitor) FROM events WHERE RECENT GROUP BY CUBE (page, geo_country) HAVING count(*) > 20
SELECT coalesce(page, 'all'), host, status, count(*) FILTER (WHERE ms > 9), rank() OVER (ORDER BY count(*)) FROM events WHERE RECENT GROUP BY host, GROUPING SETS ((page, status), page, ())
SELECT coalesce(subtype, 'all') AS subtype, CASE WHEN grouping(page) = 1 THEN 'all' ELSE page END AS page, length(host) AS size, count(*) FROM events WHERE RECENT GROUP BY ROLLUP (subtype, page, size)
SELECT page, count(*), sum(ms) FROM events WHERE RECENT AND status = 1 GROUP BY ROLLUP (page)
SELECT plan, count(*), avg(ms) FROM events e JOIN customers c ON c.id = e.customer WHERE RECENT GROUP BY ROLLUP (plan)

-- Arrays and objects
SELECT tag, count(*), sum(bytes), count(DISTINCT visitor) FROM events, jsonb_array_elements_text(tags) tag WHERE RECENT GROUP BY 1
SELECT jsonb_array_elements_text(tags) AS tag, count(*) FROM events WHERE RECENT GROUP BY 1
SELECT jsonb_array_elements_text(tags), count(*) FROM events WHERE RECENT GROUP BY jsonb_array_elements_text(tags)
SELECT id, t.tag, t.n FROM events LEFT JOIN LATERAL jsonb_array_elements_text(tags) WITH ORDINALITY t(tag, n) ON true WHERE RECENT AND status = 404
SELECT item->>'sku', sum((item->>'n')::int) FROM events CROSS JOIN LATERAL jsonb_array_elements(items) item WHERE RECENT AND item->>'sku' <> 's1' GROUP BY 1
SELECT k, count(*) FROM events, jsonb_object_keys(event) k WHERE RECENT AND status = 503 GROUP BY 1
SELECT key, value, count(*) FROM events, jsonb_each_text(event->'geo') WHERE RECENT GROUP BY 1, 2
SELECT a, b, count(*) FROM events, jsonb_array_elements_text(tags) a, jsonb_array_elements_text(tags) b WHERE RECENT AND a < b GROUP BY 1, 2
SELECT word, count(*) FROM events, unnest(string_to_array(message, ' ')) word WHERE RECENT AND word !~ '\d' GROUP BY 1
SELECT p, count(id) FROM unnest(ARRAY['home', 'none']) p LEFT JOIN events ON page = p AND RECENT GROUP BY 1
SELECT tags ? 'sale', tags ?| ARRAY['new', 'gift'], tags ?& '{new,sale}', event ? 'price', count(*) FROM events WHERE RECENT GROUP BY 1, 2, 3, 4
SELECT tags @> '["sale"]', tags @> '"new"' AND tags @> '"sale"'::jsonb, tags <@ '["sale", "new"]', items @> '[{"sku": "s2"}]', event @> '{"status": 200, "geo": {"country": "de"}}', count(*) FROM events WHERE RECENT GROUP BY 1, 2, 3, 4, 5
SELECT page = ANY ('{home,"help"}'), status <> ALL (ARRAY[200, 404]), ms > ALL ('{10,20}'), message LIKE ANY (ARRAY['%reset%', 'served h%']), page !~ ALL ('{^h,t$}'), status = ANY ('{500,NULL}'::int[]), count(*) FROM events WHERE RECENT GROUP BY 1, 2, 3, 4, 5, 6
SELECT 'db' = ANY (string_to_array(message, ' ')), 200 < ALL (ARRAY[status, bytes]), tags->>-1, event #>> '{geo,country}', count(*) FROM events WHERE RECENT GROUP BY 1, 2, 3, 4
SELECT count(*) FROM (SELECT array_agg(DISTINCT subtype) s FROM events WHERE RECENT GROUP BY visitor) x WHERE s @> ARRAY['cart'] AND NOT 'purchase' = ANY (s) AND s && '{view}' AND cardinality(s) > 1
SELECT (ARRAY[1, 2, 3])[2], (ARRAY[1, 2, 3])[0], (ARRAY['a', 'b', 'c'])[2:], array_length('{}'::int[], 1), array_position(ARRAY['a', 'b'], 'b'), array_to_string(array_remove(ARRAY[1, NULL, 2, 3], 2), '+'), 1 = ANY ('{}'), ARRAY[1, 2] = '{1,2}'
SELECT 'a_b' LIKE '%a!_b' ESCAPE '!', 'axb' LIKE 'a!_b' ESCAPE '!', 'a\!' ILIKE 'A\!!' ESCAPE '!', 'a\b' LIKE 'a\_' ESCAPE '', '%' LIKE 'ä%' ESCAPE 'ä'
SELECT tags = '["sale"  ,"new"]', items <> '[{"n":1,"sku":"s2"}]'::jsonb, count(*) FROM events WHERE RECENT GROUP BY 1, 2
SELECT (regexp_match(message, '(\w+) after (\d+)'))[1], count(*) FROM events WHERE RECENT GROUP BY 1
SELECT substring(message FROM '10\.[0-9.]+')::inet << '10.2.4.0/22', '::1/128'::inet >>= '::1', count(*) FROM events WHERE RECENT GROUP BY 1

-- Aggregates
SELECT page, (array_agg(id ORDER BY time DESC))[1], (array_agg(time ORDER BY ms, id))[2], (array_agg(price ORDER BY id))[1:3], array_agg(DISTINCT status ORDER BY status DESC) FROM events WHERE RECENT GROUP BY 1
SELECT visitor, string_agg(page, ' > ' ORDER BY time), string_agg(DISTINCT host, ','), string_agg(price::text, '' ORDER BY id) FILTER (WHERE status = 200), jsonb_agg(status ORDER BY id) FROM events WHERE RECENT GROUP BY 1
SELECT array_agg(page), string_agg(n::text, ',') FROM (SELECT page, count(*) n FROM events WHERE RECENT GROUP BY 1 ORDER BY 2 DESC, 1) x
SELECT page, mode() WITHIN GROUP (ORDER BY host), percentile_disc(0.95) WITHIN GROUP (ORDER BY ms), percentile_disc(0) WITHIN GROUP (ORDER BY time), percentile_disc(ARRAY[0.5, 1]) WITHIN GROUP (ORDER BY bytes) FROM events WHERE RECENT GROUP BY 1
SELECT corr(ms, bytes), covar_samp(price, ms), covar_pop(ms, bytes), regr_slope(ms, extract(epoch FROM time)), regr_intercept(bytes, ms), corr(ms, 2) FROM events WHERE RECENT
SELECT extract(epoch FROM percentile_cont(0.5) WITHIN GROUP (ORDER BY d)) FROM (SELECT max(time) - min(time) d FROM events WHERE RECENT GROUP BY visitor) x
SELECT count(DISTINCT (host, price)), sum(DISTINCT status), avg(DISTINCT status) FROM events WHERE RECENT
SELECT array_agg(id), string_agg(id, ','), mode() WITHIN GROUP (ORDER BY id), corr(ms, ms), coalesce(array_agg(id), '{}') FROM events WHERE RECENT AND status = 1

-- A subquery with a window computes only what its reader uses.
SELECT id, event->>'page', ms FROM (SELECT *, row_number() OVER (PARTITION BY host ORDER BY ms DESC, id) AS n FROM events WHERE RECENT) t WHERE n <= 2
WITH a AS (SELECT *, lag(time) OVER (PARTITION BY customer ORDER BY time) AS before FROM events WHERE RECENT), b AS (SELECT *, count(*) FILTER (WHERE time - before > interval '2 hours') OVER (PARTITION BY customer ORDER BY time) AS visit FROM a) SELECT customer, visit, sum(bytes), (array_agg(page ORDER BY time))[1] FROM b GROUP BY customer, visit
SELECT count(*) FROM (SELECT *, rank() OVER (ORDER BY ms) FROM events WHERE RECENT) t
SELECT c.plan, t.page, count(*) FROM customers c LEFT JOIN (SELECT *, rank() OVER (PARTITION BY customer ORDER BY time) AS n FROM events WHERE RECENT) t ON t.customer = c.id AND t.n = 1 GROUP BY ROLLUP (c.plan, t.page)
SELECT page FROM (SELECT DISTINCT ON (host) *, rank() OVER (ORDER BY time) AS n FROM events WHERE RECENT ORDER BY host, time) t
WITH a AS (SELECT id, rank() OVER (ORDER BY id DESC) AS n FROM customers) SELECT CASE (SELECT id FROM a WHERE n = 2) WHEN 44 THEN 'last' WHEN 43 THEN 'second' END

-- The first rows for each outer row.
SELECT c.id, v.page, v.time FROM customers c LEFT JOIN LATERAL (SELECT page, time FROM events WHERE RECENT AND customer = c.id ORDER BY time DESC LIMIT 1) v ON true
SELECT c.name, v.* FROM customers c, LATERAL (SELECT id, ms FROM events e WHERE RECENT AND e.customer = c.id ORDER BY ms DESC, e.id LIMIT 3 OFFSET 1) v WHERE v.ms > 50
SELECT count(*), count(cart.at), count(buy.at), sum(buy.price) FROM (SELECT visitor, min(time) AS seen FROM events WHERE RECENT GROUP BY 1) s LEFT JOIN LATERAL (SELECT time AS at FROM events WHERE RECENT AND subtype = 'cart' AND visitor = s.visitor AND time BETWEEN seen AND seen + interval '1 day' ORDER BY time LIMIT 1) cart ON true LEFT JOIN LATERAL (SELECT time AS at, price FROM events WHERE RECENT AND subtype = 'purchase' AND visitor = s.visitor AND time > cart.at ORDER BY time LIMIT 1) buy ON true
SELECT touch.page, count(*), sum(p.price) FROM events p JOIN LATERAL (SELECT page FROM events v WHERE v.RECENT AND v.subtype = 'view' AND v.customer = p.customer AND v.time < p.time ORDER BY v.time DESC LIMIT 1) touch ON touch.page <> 'help' WHERE p.RECENT AND p.subtype = 'purchase' GROUP BY 1
SELECT (SELECT v.page FROM events v WHERE v.RECENT AND v.visitor = p.visitor AND v.time < p.time ORDER BY v.time DESC LIMIT 1) AS before, count(*) FROM events p WHERE RECENT AND status >= 500 GROUP BY 1
SELECT id, page FROM events e WHERE RECENT AND (SELECT status FROM events n WHERE n.RECENT AND n.host = e.host AND n.time > e.time ORDER BY n.time LIMIT 1 OFFSET 1) >= 500
SELECT id, rank() OVER (ORDER BY (SELECT ms FROM events e WHERE RECENT AND e.customer <> c.id AND e.bytes > c.id * 1000 ORDER BY bytes, time LIMIT 1)) FROM customers c
SELECT c.plan, count(*), max(v.ms) FROM customers c, LATERAL (SELECT ms FROM events WHERE RECENT AND customer >= c.id AND status = 404) v GROUP BY 1
SELECT c.id, count(v.id) FROM customers c LEFT JOIN LATERAL (SELECT e.id FROM events e WHERE RECENT AND customer = c.id LIMIT 0) v ON true GROUP BY 1

-- Aggregates over the array of one event.
SELECT id, (SELECT sum((i->>'n')::int * price) FROM jsonb_array_elements(items) i), (SELECT count(DISTINCT i->>'sku') FROM jsonb_array_elements(items) i WHERE (i->>'n')::int > 1) FROM events WHERE RECENT AND subtype = 'purchase'
SELECT page, sum((SELECT coalesce(max((i->>'n')::int), 0) + count(*) FILTER (WHERE i->>'sku' = 's1') FROM jsonb_array_elements(items) i)) FROM events WHERE RECENT GROUP BY 1
SELECT (SELECT string_agg(t, '+') FROM jsonb_array_elements_text(tags) t), count(*) FROM events WHERE RECENT GROUP BY 1
SELECT id, (SELECT array_agg(DISTINCT i->>'sku') FROM jsonb_array_elements(items) i), (SELECT jsonb_agg(i->'n' ORDER BY i->>'sku' DESC, (i->>'n')::int) FROM jsonb_array_elements(items) i) FROM events WHERE RECENT AND (SELECT avg((i->>'n')::int) FROM jsonb_array_elements(items) i) >= 2
SELECT c.plan, count(*) FILTER (WHERE (SELECT bool_and(length(t) <= c.id) FROM jsonb_array_elements_text(e.tags) t)) FROM events e JOIN customers c ON c.id = e.customer WHERE e.RECENT GROUP BY 1

-- Formatting.
SELECT page, to_char(avg(bytes), 'FM999,990.0'), pg_size_pretty(sum(bytes)), repeat('#', (count(*) / 20)::int) FROM events WHERE RECENT GROUP BY 1
SELECT jsonb_object_agg(status, n)->>'404', json_object_agg(status, n ORDER BY n)->>'200' FROM (SELECT status, count(*) AS n FROM events WHERE RECENT GROUP BY 1) t
SELECT row_to_json(t)->>'host', row_to_json(t.*)->'n' FROM (SELECT host, count(*) AS n FROM events WHERE RECENT GROUP BY 1) t
SELECT visitor, extract(epoch FROM date_trunc('minute', max(time) - min(time))) FROM events WHERE RECENT GROUP BY 1
