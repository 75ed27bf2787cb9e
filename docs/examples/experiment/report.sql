WITH variants AS (
  -- Sums add up over days. Means and variances do not, so they are computed here.
  SELECT experiment, variant, sum(n) AS n, sum(total) / sum(n) AS mean,
    (sum(squares) - sum(total) * sum(total) / sum(n)) / (sum(n) - 1) AS variance
  FROM orders
  WHERE day > '-14d' AND variant IN ('A', 'B')
  GROUP BY experiment, variant
), pairs AS (
  -- The margin is that of a 95 % interval. It holds from about 30 orders in each variant.
  SELECT experiment, sum(n) AS orders,
    max(mean) FILTER (WHERE variant = 'A') AS a, max(mean) FILTER (WHERE variant = 'B') AS b,
    1.96 * sqrt(sum(variance / n)) AS margin
  FROM variants
  GROUP BY experiment
)
SELECT experiment, orders, a, b, b - a AS difference, margin, abs(b - a) > margin AS significant
FROM pairs
ORDER BY experiment
