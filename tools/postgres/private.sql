-- What a private server has besides the extension (private-server). Each `carillon psql` has a role
-- and a user mapping of its own, which also count in views and in carillon_refresh.
CREATE SERVER carillon FOREIGN DATA WRAPPER carillon
  OPTIONS (nodes '127.0.0.1:7481', bucket 'events', certs '', session_mapping 'true');

CREATE USER MAPPING FOR PUBLIC SERVER carillon OPTIONS (token '');

-- Who asks. It cannot write, run programs, or reach other servers.
CREATE ROLE reader LOGIN;
ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT SELECT ON TABLES TO reader;
ALTER FUNCTION carillon_refresh SECURITY DEFINER;
