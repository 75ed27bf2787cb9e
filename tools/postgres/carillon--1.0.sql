-- Events of a Carillon store as tables (docs/using/POSTGRESQL.md). An empty line ends each statement, and
-- stands in none (private-server). carillon--1.0--1.2.sql always follows this file.

CREATE FUNCTION carillon_handler() RETURNS fdw_handler
  AS 'MODULE_PATHNAME' LANGUAGE C STRICT;
CREATE FUNCTION carillon_validator(text[], oid) RETURNS void
  AS 'MODULE_PATHNAME' LANGUAGE C STRICT;
CREATE FOREIGN DATA WRAPPER carillon HANDLER carillon_handler VALIDATOR carillon_validator;

-- The views of a server (`carillon view`), with names for their tables.
CREATE FUNCTION carillon_views(server text, OUT view text, OUT table_name text)
  RETURNS SETOF record AS 'MODULE_PATHNAME' LANGUAGE C STRICT;

-- The columns of one, by what its first rows hold.
CREATE FUNCTION carillon_survey_view(server text, view text, OUT column_name text,
    OUT column_type text, OUT field text) RETURNS SETOF record
  AS 'MODULE_PATHNAME' LANGUAGE C STRICT;

-- Aggregates that nodes compute, and that are the same here.
CREATE FUNCTION carillon_percentile_add(internal, float8, float8) RETURNS internal
  AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE;

CREATE FUNCTION carillon_percentile(internal) RETURNS float8
  AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE;

-- The value below which this fraction of all lie: approx_percentile(0.99, ms).
CREATE AGGREGATE approx_percentile(fraction float8, value float8) (
  SFUNC = carillon_percentile_add, STYPE = internal, FINALFUNC = carillon_percentile);

CREATE FUNCTION carillon_distinct_add(internal, anyelement) RETURNS internal
  AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE;

CREATE FUNCTION carillon_distinct(internal) RETURNS bigint
  AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE;

-- How many different values there are.
CREATE AGGREGATE approx_count_distinct(value anyelement) (
  SFUNC = carillon_distinct_add, STYPE = internal, FINALFUNC = carillon_distinct);
