-- Three days of a web service, for DuckDB. $EVENTS is their number, and $DAY their first midnight.
-- There are ten events for each user. They are spread over all seconds, and no two of a type have
-- the same time.
CREATE MACRO pick(n, salt, choices) AS (hash(n * 64 + salt) % choices)::int;
CREATE MACRO one_of(n, salt, list) AS list[1 + pick(n, salt, len(list))];
CREATE MACRO moment(minute, n) AS
  $DAY + to_microseconds(minute % 4320 * 60000000::bigint + n * 7919317 % 60000000);
CREATE MACRO user_of(session) AS pick(session, 1, $EVENTS // 10);
CREATE MACRO start_of(session) AS pick(session, 2, 4320);
CREATE MACRO name_of(session) AS 's' || printf('%010x', session * 2654435761 % 1099511627776);
CREATE MACRO services() AS ['api', 'auth', 'billing', 'cart', 'images', 'mail', 'search', 'web'];

-- Eight requests in a row make one or two sessions.
CREATE TABLE request AS
SELECT moment(start_of(session) + n % 8 * (1 + pick(session, 3, 3)), n) AS time,
  user_of(session) AS user_id, name_of(session) AS session_id,
  CASE WHEN pick(n, 4, 2) = 0
    THEN one_of(n, 5, ['/', '/', '/', '/search', '/search', '/cart', '/checkout', '/help'])
    ELSE '/products/' || pick(n, 6, 1 + pick(n, 7, 60)) END AS path,
  one_of(n, 8, services()) AS service, 'host-' || pick(n, 9, 40) AS host,
  CASE WHEN pick(n, 10, 100) < 3 THEN 500 WHEN pick(n, 10, 100) < 8 THEN 404 ELSE 200 END AS status,
  5 + pick(n, 11, 1 + pick(n, 12, 1 + pick(n, 13, 2000))) AS ms, 200 + pick(n, 14, 50000) AS bytes,
  one_of(user_of(session), 15, ['US', 'US', 'DE', 'FR', 'IN', 'BR', 'JP', 'GB']) AS country,
  one_of(session, 16, ['phone', 'phone', 'desktop', 'tablet']) AS device,
  one_of(session, 17, ['direct', 'search', 'search', 'ad', 'mail']) AS referrer
FROM (SELECT n, n // 8 * 2 + (n % 8 > pick(n // 8, 0, 8))::int AS session
      FROM range($EVENTS * 9 // 10 - 48) t(n))
ORDER BY time;

CREATE TABLE signup AS
SELECT moment(pick(n, 20, 2880), n) AS time, (n * 2)::int AS user_id,
  one_of(n, 21, ['free', 'free', 'free', 'pro', 'team']) AS plan,
  one_of(n, 22, ['ad', 'blog', 'friend', 'search']) AS source
FROM range($EVENTS // 20) t(n) ORDER BY time;

CREATE TABLE purchase AS
SELECT moment(start_of(session) + 25, n) AS time, user_of(session) AS user_id,
  name_of(session) AS session_id, 100 + pick(n, 31, 20000) AS amount,
  to_json([{sku: 'sku-' || pick(n * 4 + i, 32, 500), quantity: 1 + pick(n * 4 + i, 33, 3)}
           FOR i IN range(1 + pick(n, 34, 3))]) AS items
FROM (SELECT n, pick(n, 30, $EVENTS * 9 // 80)::bigint * 2 AS session
      FROM range($EVENTS // 20) t(n))
ORDER BY time;

CREATE TABLE deploy AS
SELECT moment(n * 89 + 40, n) AS time, services()[1 + n % 8] AS service, 'v' || n AS version
FROM range(48) t(n) ORDER BY time;
