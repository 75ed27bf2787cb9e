-- Turns a private server's database into the template of the users' databases (service.sh). An
-- empty line ends each statement, and stands in none. No name of a user has a space.
ALTER ROLE reader RENAME TO "carillon users";
ALTER ROLE "carillon users" NOLOGIN;

-- Large objects would let a user fill the disk.
REVOKE EXECUTE ON FUNCTION lo_create, lo_creat, lo_from_bytea FROM PUBLIC;

-- The buckets that the session's user could see at the login.
CREATE FUNCTION carillon_buckets() RETURNS SETOF text AS 'carillon' LANGUAGE C;

-- The views of all buckets are tables of the schema public.
ALTER FUNCTION carillon_refresh_views RENAME TO carillon_refresh_all_views;
CREATE FUNCTION carillon_refresh_views(server text, schema_name text) RETURNS SETOF text
  LANGUAGE sql AS $$
  SELECT public.carillon_refresh_all_views(server, schema_name) WHERE server = 'carillon' $$;

-- Gives each further bucket of the user a schema and a foreign server, and drops those of other
-- buckets. Returns the arguments for carillon_refresh.
CREATE FUNCTION carillon_schemas(OUT server text, OUT schema_name text) RETURNS SETOF record
  LANGUAGE plpgsql SECURITY DEFINER SET search_path = public, pg_temp SET lock_timeout = '2 s' AS $$
DECLARE
  buckets text[] := ARRAY(
    SELECT bucket FROM carillon_buckets() AS bucket
    WHERE bucket !~ '^(public$|information_schema$|pg_)' AND length(bucket) < 63
    EXCEPT SELECT view FROM carillon_views('carillon')
    EXCEPT SELECT substr(option, length('bucket=') + 1)
    FROM pg_foreign_server, unnest(srvoptions) AS option
    WHERE srvname = 'carillon' AND option LIKE 'bucket=%');
BEGIN
  FOR server, schema_name IN SELECT srvname, substr(srvname, 2) FROM pg_foreign_server
    WHERE srvname LIKE ':%' AND substr(srvname, 2) <> ALL (buckets)
  LOOP
    EXECUTE format('DROP SERVER %I CASCADE; DROP SCHEMA %I CASCADE', server, schema_name);
  END LOOP;
  RETURN QUERY VALUES ('carillon', 'public');
  FOREACH schema_name IN ARRAY buckets LOOP
    server := ':' || schema_name;
    IF NOT EXISTS (SELECT FROM pg_foreign_server WHERE srvname = server) THEN
      EXECUTE format('CREATE SERVER %1$I FOREIGN DATA WRAPPER carillon OPTIONS (bucket %2$L); '
                     'CREATE SCHEMA %2$I; GRANT USAGE ON SCHEMA %2$I TO %3$I; '
                     'ALTER DEFAULT PRIVILEGES IN SCHEMA %2$I GRANT SELECT ON TABLES TO %3$I',
                     server, schema_name, 'carillon users');
    END IF;
    RETURN NEXT;
  END LOOP;
END $$;

