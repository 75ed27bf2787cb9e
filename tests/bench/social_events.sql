-- Queries on the events of social_events.py. They ask what JSONBench's five ask, in SQL that
-- Carillon, ClickHouse, and DuckDB share. So times stay numbers.

-- What happens most?
SELECT commit.collection AS what, count(*) AS n FROM social GROUP BY 1 ORDER BY 2 DESC;

-- How many users create each kind of record?
SELECT commit.collection AS what, count(*) AS n, count(DISTINCT did) AS people FROM social
WHERE kind = 'commit' AND commit.operation = 'create' GROUP BY 1 ORDER BY 2 DESC;

-- In which hours do they post, repost, and like?
SELECT time_us - time_us % 3600000000 AS hour_us, commit.collection AS what, count(*) AS n
FROM social WHERE kind = 'commit' AND commit.operation = 'create'
  AND commit.collection IN ('app.bsky.feed.like', 'app.bsky.feed.post', 'app.bsky.feed.repost')
GROUP BY 1, 2 ORDER BY 1, 2;

-- Who posted first?
SELECT did AS who, min(time_us) AS first_us FROM social
WHERE kind = 'commit' AND commit.operation = 'create' AND commit.collection = 'app.bsky.feed.post'
GROUP BY 1 ORDER BY 2 LIMIT 3;

-- Whose posts span the longest time?
SELECT did AS who, max(time_us) - min(time_us) AS span_us FROM social
WHERE kind = 'commit' AND commit.operation = 'create' AND commit.collection = 'app.bsky.feed.post'
GROUP BY 1 ORDER BY 2 DESC LIMIT 3;
