SELECT date_trunc('day', time) AS day, experiment, variant,
  count(price) AS n, sum(price) AS total, sum(price * price) AS squares
FROM events
WHERE type = 'ORDER'
GROUP BY day, experiment, variant
