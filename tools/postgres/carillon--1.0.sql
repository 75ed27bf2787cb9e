-- Events of a Carillon store as tables (docs/using/POSTGRESQL.md). An empty line ends each statement, and
-- stands in none (private-server).

CREATE FUNCTION carillon_handler() RETURNS fdw_handler
  AS 'MODULE_PATHNAME' LANGUAGE C STRICT;
CREATE FUNCTION carillon_validator(text[], oid) RETURNS void
  AS 'MODULE_PATHNAME' LANGUAGE C STRICT;
CREATE FOREIGN DATA WRAPPER carillon HANDLER carillon_handler VALIDATOR carillon_validator;

-- What the events of the last `seconds` of a server want: a table for each type and one for all,
-- whose type is empty, and a column for each field. The row without a column is of the table.
CREATE FUNCTION carillon_survey(server text, seconds bigint, OUT event_type text,
    OUT table_name text, OUT column_name text, OUT column_type text, OUT field text)
  RETURNS SETOF record
  AS 'MODULE_PATHNAME' LANGUAGE C STRICT;

-- The views of a server (`carillon view`), with names for their tables.
CREATE FUNCTION carillon_views(server text, OUT view text, OUT table_name text)
  RETURNS SETOF record AS 'MODULE_PATHNAME' LANGUAGE C STRICT;

-- The columns of one, by what its first rows hold.
CREATE FUNCTION carillon_survey_view(server text, view text, OUT column_name text,
    OUT column_type text, OUT field text) RETURNS SETOF record
  AS 'MODULE_PATHNAME' LANGUAGE C STRICT;

-- `wanted`, or with a number behind it if that is in `taken`.
CREATE FUNCTION carillon_free_name(wanted text, taken text[]) RETURNS text
  LANGUAGE sql IMMUTABLE AS $$
  SELECT name
  FROM (SELECT 1 AS number, wanted AS name
        UNION ALL SELECT number, wanted || '_' || number FROM generate_series(2, 1700) AS number
       ) AS names
  WHERE name <> ALL (coalesce(taken, '{}')) ORDER BY number LIMIT 1 $$;

-- Whether a column of type `has` holds the values of a field that wants `wanted`.
CREATE FUNCTION carillon_holds(has text, wanted text) RETURNS boolean
  LANGUAGE sql IMMUTABLE AS $$
  SELECT CASE has WHEN 'boolean' THEN wanted = 'boolean'
                  WHEN 'bigint' THEN wanted = 'bigint'
                  WHEN 'double precision' THEN wanted IN ('bigint', 'double precision')
                  WHEN 'numeric' THEN wanted IN ('bigint', 'double precision', 'numeric')
                  WHEN 'date' THEN wanted = 'date'
                  WHEN 'timestamp without time zone' THEN wanted IN ('date', 'timestamp')
                  WHEN 'timestamp with time zone'
                    THEN wanted IN ('date', 'timestamp', 'timestamptz')
                  WHEN 'text' THEN wanted <> 'jsonb'
                  ELSE true END $$;

-- The table in `schema_name` whose options are `of`, with the server's name.
CREATE FUNCTION carillon_table(server text, schema_name text, of text[]) RETURNS regclass
  LANGUAGE sql STABLE AS $$
  SELECT ftrelid
  FROM pg_foreign_table JOIN pg_foreign_server AS s ON s.oid = ftserver
    JOIN pg_class AS c ON c.oid = ftrelid
  WHERE srvname = server AND relnamespace = schema_name::regnamespace
    AND ftoptions IS NOT DISTINCT FROM of
  LIMIT 1 $$;

-- Makes the tables of views that have none. Tells their names.
CREATE FUNCTION carillon_refresh_views(server text, schema_name text) RETURNS SETOF text
  LANGUAGE plpgsql SET search_path = @extschema@, pg_temp AS $$
DECLARE
  wanted record;
  name text;
  columns text;
BEGIN
  FOR wanted IN SELECT * FROM carillon_views(server) LOOP
    CONTINUE WHEN carillon_table(server, schema_name, ARRAY['view=' || wanted.view]) IS NOT NULL;
    SELECT string_agg(format('%I %s OPTIONS (field %L)', column_name, column_type, field), ', ')
    INTO columns FROM carillon_survey_view(server, wanted.view);
    CONTINUE WHEN columns IS NULL;  -- the user may see its definition, and not its rows
    SELECT carillon_free_name(wanted.table_name, array_agg(relname::text)) INTO name
    FROM pg_class WHERE relnamespace = schema_name::regnamespace;
    EXECUTE format('CREATE FOREIGN TABLE %I.%I (%s) SERVER %I OPTIONS (view %L)', schema_name, name,
                   columns, server, wanted.view);
    RETURN NEXT format('%I', name);
  END LOOP;
END $$;

-- Makes the tables and columns that are missing in `schema_name`: `events` for all types, a table for
-- each view, and one for each type that the last hour with events has, or `since`. Nothing is changed
-- or removed, so that views on them stay valid. Tells what is new.
CREATE FUNCTION carillon_refresh(server text DEFAULT 'carillon', schema_name text DEFAULT 'public',
    since interval DEFAULT '1 hour') RETURNS SETOF text
  LANGUAGE plpgsql SET search_path = @extschema@, pg_temp
  SET lock_timeout = '2 s' AS $$  -- whoever waits for a long query holds up all others
DECLARE
  wanted record;
  of_type text[];
  names text[];
  target regclass;
  name text;
  additions text[];
  is_there boolean;
  is_held boolean;
BEGIN
  PERFORM pg_advisory_xact_lock(hashtext('carillon_refresh'));
  FOR wanted IN
    SELECT event_type, max(table_name) AS table_name,
           array_agg(column_name) FILTER (WHERE field <> '') AS columns,
           array_agg(column_type) FILTER (WHERE field <> '') AS types,
           array_agg(field) FILTER (WHERE field <> '') AS fields
    FROM carillon_survey(server, extract(epoch FROM since)::bigint)
    GROUP BY event_type ORDER BY event_type
  LOOP
    of_type := CASE WHEN wanted.event_type <> '' THEN ARRAY['type=' || wanted.event_type] END;
    target := carillon_table(server, schema_name, of_type);
    IF target IS NULL THEN
      SELECT carillon_free_name(wanted.table_name, array_agg(relname::text)) INTO name
      FROM pg_class WHERE relnamespace = schema_name::regnamespace;
      EXECUTE format('CREATE FOREIGN TABLE %I.%I (time timestamptz NOT NULL, %s subtype text, '
                     'dc text, cell text, epoch bigint, event jsonb) SERVER %I %s',
                     schema_name, name, CASE WHEN of_type IS NULL THEN 'type text,' END, server,
                     CASE WHEN of_type IS NOT NULL
                       THEN format('OPTIONS (type %L)', wanted.event_type) END);
      target := format('%I.%I', schema_name, name)::regclass;
      RETURN NEXT target::text;
    END IF;
    SELECT array_agg(attname::text) INTO names
    FROM pg_attribute WHERE attrelid = target AND NOT attisdropped;
    additions := '{}';
    FOR i IN 1 .. coalesce(cardinality(wanted.fields), 0) LOOP
      SELECT count(*) > 0, bool_or(carillon_holds(format_type(atttypid, NULL), wanted.types[i]))
      INTO is_there, is_held
      FROM pg_attribute WHERE attrelid = target AND NOT attisdropped
        AND 'field=' || wanted.fields[i] = ANY (attfdwoptions);
      CONTINUE WHEN is_held;
      -- A field that had only numbers has texts, too: id_text stands beside id.
      name := carillon_free_name(wanted.columns[i] || CASE WHEN is_there
        THEN '_' || split_part(wanted.types[i], ' ', 1) ELSE '' END, names);
      names := names || name;
      additions := additions || format('ADD COLUMN %I %s OPTIONS (field %L)', name,
                                       wanted.types[i], wanted.fields[i]);
      RETURN NEXT format('%s.%I', target, name);
    END LOOP;
    IF additions <> '{}' THEN
      EXECUTE format('ALTER FOREIGN TABLE %s %s', target, array_to_string(additions, ', '));
    END IF;
  END LOOP;
  RETURN QUERY SELECT * FROM carillon_refresh_views(server, schema_name);
END $$;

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
