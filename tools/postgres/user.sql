-- Completes the database of a user of the service, after carillon--1.0--1.2.sql (admit-user). Both
-- files run again when one of them has changed.
DROP FUNCTION IF EXISTS carillon_refresh_all_views;  -- of release 0.6.0
ALTER FUNCTION carillon_refresh_types SECURITY DEFINER;
ALTER FUNCTION carillon_refresh_views SECURITY DEFINER;

-- The schema of a bucket. No bucket has ~ in its name.
CREATE OR REPLACE FUNCTION carillon_schema_of(bucket text) RETURNS text
  LANGUAGE sql IMMUTABLE AS $$
  SELECT CASE WHEN length(name) <= 63 THEN name
              ELSE left(name, 46) || '~' || left(md5(name), 16) END
  FROM regexp_replace(bucket, '^(public$|information_schema$|pg_)', '~\1') AS name $$;

-- Gives each further bucket of the user a schema and a foreign server, and drops those of other
-- buckets. Returns the arguments for carillon_refresh_types.
CREATE OR REPLACE FUNCTION carillon_schemas(OUT server text, OUT schema_name text)
  RETURNS SETOF record
  LANGUAGE plpgsql SECURITY DEFINER SET search_path = public, pg_temp SET lock_timeout = '2 s' AS $$
DECLARE
  buckets text[] := ARRAY(
    SELECT carillon_buckets()
    EXCEPT SELECT view FROM carillon_views('carillon')
    EXCEPT SELECT option_value FROM pg_foreign_server, pg_options_to_table(srvoptions)
    WHERE srvname = 'carillon' AND option_name = 'bucket');
  bucket text;
BEGIN
  PERFORM carillon_lock();
  FOR server, bucket IN SELECT srvname, option_value
    FROM pg_foreign_server, pg_options_to_table(srvoptions)
    WHERE srvname LIKE ':%' AND option_name = 'bucket' AND option_value <> ALL (buckets)
  LOOP
    EXECUTE format('DROP SERVER %I CASCADE; DROP SCHEMA %I CASCADE', server,
                   carillon_schema_of(bucket));
  END LOOP;
  RETURN QUERY VALUES ('carillon', 'public');
  FOREACH bucket IN ARRAY buckets LOOP
    server := carillon_schema_of(':' || bucket);
    schema_name := carillon_schema_of(bucket);
    IF NOT EXISTS (SELECT FROM pg_foreign_server WHERE srvname = server) THEN
      EXECUTE format('CREATE SERVER %1$I FOREIGN DATA WRAPPER carillon OPTIONS (bucket %4$L); '
                     'CREATE SCHEMA %2$I; GRANT USAGE ON SCHEMA %2$I TO %3$I; '
                     'ALTER DEFAULT PRIVILEGES IN SCHEMA %2$I GRANT SELECT ON TABLES TO %3$I',
                     server, schema_name, 'carillon users', bucket);
    END IF;
    RETURN NEXT;
  END LOOP;
END $$;

-- By default, it refreshes all buckets of the user. Their views are tables of the schema public.
CREATE OR REPLACE FUNCTION carillon_refresh(server text DEFAULT 'carillon',
    schema_name text DEFAULT 'public', since interval DEFAULT '1 hour') RETURNS SETOF text
  LANGUAGE plpgsql SET search_path = public, pg_temp AS $$
DECLARE
  other record;
BEGIN
  RETURN QUERY SELECT carillon_refresh_types(server, schema_name, since);
  IF server <> 'carillon' THEN RETURN; END IF;
  RETURN QUERY SELECT carillon_refresh_views(server, schema_name);
  FOR other IN SELECT * FROM carillon_schemas() AS one WHERE one.server <> 'carillon' LOOP
    BEGIN
      RETURN QUERY SELECT carillon_refresh_types(other.server, other.schema_name, since);
    EXCEPTION WHEN fdw_error THEN
      RAISE WARNING 'cannot refresh the schema %: %', other.schema_name, SQLERRM;
    END;
  END LOOP;
END $$;
