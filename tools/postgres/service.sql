-- Turns a private server's database into the template of the users' databases (service.sh). An
-- empty line ends each statement, and stands in none. No name of a user has a space.
ALTER ROLE reader RENAME TO "carillon users";
ALTER ROLE "carillon users" NOLOGIN;

-- Large objects would let a user fill the disk.
REVOKE EXECUTE ON FUNCTION lo_create, lo_creat, lo_from_bytea FROM PUBLIC;

-- The buckets that the session's user may see.
CREATE FUNCTION carillon_buckets() RETURNS SETOF text AS 'carillon' LANGUAGE C;

