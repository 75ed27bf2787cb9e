-- complete_to, carillon_refresh, and its parts. This file replaces the functions of earlier releases,
-- keeps all tables and views, and can run repeatedly. So it also updates version 1.1. An empty line
-- ends each statement, and stands in none.

-- The columns that the events of the last `seconds` need (TableColumn in rows/table_column.h), for
-- the table of each type, and for the table of all events, whose type is empty.
DROP FUNCTION IF EXISTS carillon_survey;
CREATE FUNCTION carillon_survey(server text, seconds bigint, OUT event_type text,
    OUT table_name text, OUT column_name text, OUT column_type text, OUT field text,
    OUT bigint_becomes text, OUT date_becomes text, OUT is_map_key boolean)
  RETURNS SETOF record AS 'MODULE_PATHNAME' LANGUAGE C STRICT;

-- The last microsecond of the newest complete second of the table's bucket.
CREATE OR REPLACE FUNCTION complete_to(events regclass) RETURNS timestamptz
  AS 'MODULE_PATHNAME', 'carillon_complete_to' LANGUAGE C STABLE STRICT;

-- `wanted`, or with a number behind it if that is in `taken`. The result has at most 63 bytes.
CREATE OR REPLACE FUNCTION carillon_free_name(wanted text, taken text[]) RETURNS text
  LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
  suffix text := '';
  number integer := 1;
BEGIN
  LOOP
    IF octet_length(wanted || suffix) > 63 THEN
      wanted := left(wanted, -1);
    ELSIF wanted || suffix = ANY (taken) THEN
      number := number + 1;
      suffix := '_' || number;
    ELSE
      RETURN wanted || suffix;
    END IF;
  END LOOP;
END $$;

-- Whether a column of type `has` holds the values of a field that wants `wanted`.
CREATE OR REPLACE FUNCTION carillon_holds(has text, wanted text) RETURNS boolean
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
CREATE OR REPLACE FUNCTION carillon_table(server text, schema_name text, of text[]) RETURNS regclass
  LANGUAGE sql STABLE AS $$
  SELECT ftrelid
  FROM pg_foreign_table JOIN pg_foreign_server AS s ON s.oid = ftserver
    JOIN pg_class AS c ON c.oid = ftrelid
  WHERE srvname = server AND relnamespace = quote_ident(schema_name)::regnamespace
    AND ftoptions IS NOT DISTINCT FROM of
  LIMIT 1 $$;

-- Creates a table under a free name. `options` is empty, or a whole OPTIONS clause.
CREATE OR REPLACE FUNCTION carillon_create_table(server text, schema_name text, wanted text,
    columns text, options text) RETURNS regclass
  LANGUAGE plpgsql SET search_path = @extschema@, pg_temp AS $$
DECLARE
  name text := format('%I.%I', schema_name, carillon_free_name(wanted, ARRAY(
    SELECT relname::text FROM pg_class
    WHERE relnamespace = quote_ident(schema_name)::regnamespace)));
BEGIN
  EXECUTE format('CREATE FOREIGN TABLE %s (%s) SERVER %I %s', name, columns, server, options);
  RETURN name::regclass;
END $$;

-- The columns of a table that name their field.
CREATE OR REPLACE FUNCTION carillon_columns(target regclass, OUT name text, OUT type text,
    OUT field text) RETURNS SETOF record
  LANGUAGE sql STABLE STRICT AS $$
  SELECT attname::text, format_type(atttypid, NULL), option_value
  FROM pg_attribute, pg_options_to_table(attfdwoptions)
  WHERE attrelid = target AND NOT attisdropped AND option_name = 'field' $$;

-- Changes the type of a column, and returns its name. Returns nothing if a view uses the column.
CREATE OR REPLACE FUNCTION carillon_widen(target regclass, name text, wider text) RETURNS SETOF text
  LANGUAGE plpgsql AS $$
DECLARE
  options text[];
BEGIN
  SELECT attfdwoptions INTO options FROM pg_attribute WHERE attrelid = target AND attname = name
    AND NOT EXISTS (SELECT FROM pg_depend WHERE refclassid = 'pg_class'::regclass
                      AND refobjid = target AND refobjsubid = attnum AND deptype = 'n');
  IF NOT FOUND THEN RETURN; END IF;
  EXECUTE format('ALTER FOREIGN TABLE %s ALTER %I TYPE %s', target, name, wider);
  IF wider = 'numeric' AND NOT options && '{widened=true,widened=false}' THEN
    EXECUTE format('ALTER FOREIGN TABLE %s ALTER %I OPTIONS (widened %L)', target, name, 'true');
  END IF;
  RETURN NEXT format('%s.%I', target, name);
EXCEPTION WHEN feature_not_supported OR invalid_table_definition THEN
  RETURN;  -- another table has its rows as a column, or is its parent
END $$;

-- Widens and adds columns for `survey`, an array of rows of carillon_survey. Returns their names.
CREATE OR REPLACE FUNCTION carillon_refresh_columns(target regclass, survey jsonb)
  RETURNS SETOF text
  LANGUAGE plpgsql SET search_path = @extschema@, pg_temp SET enable_nestloop = off SET jit = off
  AS $$
DECLARE
  most CONSTANT integer := 1600;  -- PostgreSQL's limit, which counts dropped columns
  most_for_maps CONSTANT integer := 1000;  -- leaves room for the fields that appear later
  used integer := (SELECT relnatts FROM pg_class WHERE oid = target);
  names text[] := ARRAY(SELECT attname::text FROM pg_attribute WHERE attrelid = target);
  fields text[] := ARRAY(SELECT field FROM carillon_columns(target));
  additions text[] := '{}';
  omitted text;
  wanted record;
  added text;
BEGIN
  FOR wanted IN SELECT DISTINCT has.name, one->>(has.type || '_becomes') AS type
    FROM jsonb_array_elements(survey) AS one
      JOIN carillon_columns(target) AS has ON has.field = one->>'field'
    WHERE one->>(has.type || '_becomes') <> has.type ORDER BY 1
  LOOP
    RETURN QUERY SELECT carillon_widen(target, wanted.name, wanted.type);
  END LOOP;
  FOR wanted IN SELECT * FROM ROWS FROM (jsonb_to_recordset(survey)
      AS (column_name text, column_type text, field text, is_map_key boolean))
      WITH ORDINALITY AS one
    WHERE NOT EXISTS (SELECT FROM carillon_columns(target) AS has
                      WHERE has.field = one.field AND carillon_holds(has.type, one.column_type))
    ORDER BY ordinality
  LOOP
    IF used >= most OR (wanted.is_map_key AND used >= most_for_maps) THEN
      omitted := coalesce(omitted, wanted.field);
      CONTINUE;
    END IF;
    -- A field of numbers has strings too: id_text stands beside id.
    added := carillon_free_name(wanted.column_name || CASE WHEN wanted.field = ANY (fields)
      THEN '_' || split_part(wanted.column_type, ' ', 1) ELSE '' END, names);
    used := used + 1;
    names := names || added;
    fields := fields || wanted.field;
    additions := additions || format('ADD COLUMN %I %s OPTIONS (field %L)', added,
                                     wanted.column_type, wanted.field);
    RETURN NEXT format('%s.%I', target, added);
  END LOOP;
  IF additions <> '{}' THEN
    EXECUTE format('ALTER FOREIGN TABLE %s %s', target, array_to_string(additions, ', '));
  END IF;
  IF omitted IS NOT NULL THEN
    RAISE WARNING 'table % is full: read fields such as % from the column event', target, omitted;
  END IF;
END $$;

-- Refreshes the table `events`, and the table of each type. Returns what has changed.
CREATE OR REPLACE FUNCTION carillon_refresh_types(server text, schema_name text, since interval)
  RETURNS SETOF text
  LANGUAGE plpgsql SET search_path = @extschema@, pg_temp
  SET lock_timeout = '2 s' AS $$  -- a refresh that waits for a long query blocks all other queries
DECLARE
  wanted record;
  target regclass;
BEGIN
  FOR wanted IN
    SELECT event_type, table_name, event_type = '' AS is_all,
           jsonb_agg(one ORDER BY ordinality) AS survey
    FROM carillon_survey(server, extract(epoch FROM since)::bigint) WITH ORDINALITY AS one
    GROUP BY event_type, table_name ORDER BY event_type
  LOOP
    PERFORM carillon_lock();
    target := carillon_table(server, schema_name,
      CASE WHEN NOT wanted.is_all THEN ARRAY['type=' || wanted.event_type] END);
    IF target IS NULL THEN
      target := carillon_create_table(server, schema_name, wanted.table_name,
        format('time timestamptz NOT NULL, %s subtype text, dc text, cell text, epoch bigint, '
               'event jsonb', CASE WHEN wanted.is_all THEN 'type text,' END),
        CASE WHEN wanted.is_all THEN '' ELSE format('OPTIONS (type %L)', wanted.event_type) END);
      RETURN NEXT target::text;
    END IF;
    BEGIN
      RETURN QUERY SELECT * FROM carillon_refresh_columns(target, wanted.survey);
    EXCEPTION WHEN lock_not_available THEN
      RAISE WARNING 'table % is in use: a later refresh changes its columns', target;
    END;
  END LOOP;
END $$;

-- Waits for other refreshes, and excludes them until the transaction ends.
CREATE OR REPLACE FUNCTION carillon_lock() RETURNS void
  LANGUAGE sql SET lock_timeout = '30 s' AS $$
  SELECT pg_advisory_xact_lock(hashtext('carillon_refresh')) $$;

-- Widens the integer columns of a view's table that have other numbers. It reads the whole view.
CREATE OR REPLACE FUNCTION carillon_widen_view(target regclass) RETURNS SETOF text
  LANGUAGE plpgsql SET search_path = @extschema@, pg_temp SET carillon.push_down = on AS $$
DECLARE
  tests text;
  names text[];
BEGIN
  SELECT string_agg(format('CASE WHEN bool_or(%1$I %% 1 <> 0 OR %1$I > 9223372036854775807) '
                           'THEN %1$L END', name), ', ')
  INTO tests FROM carillon_columns(target) WHERE type = 'bigint';
  IF tests IS NULL THEN RETURN; END IF;
  EXECUTE format('SELECT array_remove(ARRAY[%s], NULL) FROM %s', tests, target) INTO names;
  RETURN QUERY SELECT carillon_widen(target, name, 'numeric') FROM unnest(names) AS name;
EXCEPTION WHEN fdw_error OR lock_not_available THEN
  RAISE WARNING 'cannot check the columns of %: %', target, SQLERRM;
END $$;

-- Creates the tables of views that have none. Without carillon.survey_timeout, it also widens
-- their columns. Returns what has changed.
CREATE OR REPLACE FUNCTION carillon_refresh_views(server text, schema_name text) RETURNS SETOF text
  LANGUAGE plpgsql SET search_path = @extschema@, pg_temp SET lock_timeout = '2 s' AS $$
DECLARE
  wanted record;
  target regclass;
  survey jsonb;
BEGIN
  FOR wanted IN SELECT * FROM carillon_views(server) LOOP
    PERFORM carillon_lock();
    target := carillon_table(server, schema_name, ARRAY['view=' || wanted.view]);
    IF target IS NULL THEN
      SELECT jsonb_agg(one) INTO survey FROM carillon_survey_view(server, wanted.view) AS one;
      CONTINUE WHEN survey IS NULL;  -- the user may see its definition, and not its rows
      target := carillon_create_table(server, schema_name, wanted.table_name, '',
                                      format('OPTIONS (view %L)', wanted.view));
      PERFORM carillon_refresh_columns(target, survey);
      RETURN QUERY SELECT quote_ident(relname) FROM pg_class WHERE oid = target;
    END IF;
    IF current_setting('carillon.survey_timeout') = '0' THEN
      RETURN QUERY SELECT carillon_widen_view(target);
    END IF;
  END LOOP;
END $$;

-- Creates the tables and columns that `schema_name` lacks, for the events in `since` before the
-- newest one. It removes nothing, and changes no column that a view uses. Returns what has changed.
CREATE OR REPLACE FUNCTION carillon_refresh(server text DEFAULT 'carillon',
    schema_name text DEFAULT 'public', since interval DEFAULT '1 hour') RETURNS SETOF text
  LANGUAGE plpgsql SET search_path = @extschema@, pg_temp AS $$
BEGIN
  RETURN QUERY SELECT carillon_refresh_types(server, schema_name, since);
  RETURN QUERY SELECT carillon_refresh_views(server, schema_name);
END $$;

