"""The PostgreSQL service, started as its systemd unit and the manual do, with Grafana's queries."""

import datetime
import hashlib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile
import time

import psycopg
import yaml
from psycopg.sql import SQL, Identifier

from harness import support

PAGE = pathlib.Path(support.REPOSITORY, "docs/using/POSTGRESQL.md").read_text(encoding="utf-8")
UNIT = pathlib.Path(support.REPOSITORY, "cluster-config/carillon-postgresql.service")
PASSWORD = "ct_ only looks like a token: '$1"

# What Grafana's query builder reads from the catalog: the schemas of the search path, the tables,
# and a table's columns.
ON_PATH = """quote_ident(table_schema) IN (
  SELECT CASE WHEN trim(name) = '"$user"' THEN user ELSE trim(name) END
  FROM unnest(string_to_array(current_setting('search_path'), ',')) AS name)"""
TABLES = f"""SELECT CASE WHEN {ON_PATH} THEN quote_ident(table_name)
  ELSE quote_ident(table_schema) || '.' || quote_ident(table_name) END AS "table"
  FROM information_schema.tables WHERE table_schema NOT IN ('information_schema', 'pg_catalog')"""
COLUMNS = f"""SELECT quote_ident(column_name) AS "column", data_type AS "type"
  FROM information_schema.columns WHERE quote_ident(table_name) = 'web' AND {ON_PATH}"""


def block(language, containing):
    return next(text for text in re.findall(rf"```{language}\n(.*?)```", PAGE, re.DOTALL)
                if containing in text)


def expand(sql, first, last):
    """Replaces the macros with the SQL that Grafana sends for them, at an interval of a minute."""
    start, end = (datetime.datetime.fromtimestamp(second, datetime.UTC)
                  .strftime("'%Y-%m-%dT%H:%M:%S.25Z'") for second in (first, last))
    minute, alias = "floor(extract(epoch from time)/60)*60", ' AS "time"'
    for macro, text in {
            "timeGroupAlias(time, $__interval)": minute + alias,
            "timeGroup(time, '1m')": minute,
            "timeFilter(time)": f"time BETWEEN {start} AND {end}",
            "timeFrom()": start, "timeTo()": end, "time(time)": "time" + alias,
            "timeEpoch(time)": "extract(epoch from time)" + alias,
            "unixEpochFilter(epoch)": f"epoch >= {first} AND epoch <= {last}",
            "unixEpochGroupAlias(epoch, '1m')": "floor((epoch)/60)*60" + alias}.items():
        sql = sql.replace("$__" + macro, text)
    return sql


def schema_of(bucket):
    name = re.sub(r"^(?=public$|information_schema$|pg_)", "~", bucket)
    return name if len(name) < 64 else f"{name[:46]}~{hashlib.md5(name.encode()).hexdigest()[:16]}"


class ServiceTest(support.NodeTest):
    def setUp(self):
        super().setUp()
        # The server of root's tests is another user, who cannot enter self.root.
        self.folder = tempfile.mkdtemp(prefix="carillon-psql-", dir="/tmp")
        self.addCleanup(shutil.rmtree, self.folder)
        self.etc = pathlib.Path(self.root)
        self.port = support.free_port()
        self.make_certificate()
        self.admin = {"CARILLON_PROFILE": f"{self.root}/profile.json"}

    def make_certificate(self):
        command = re.search(r"(?s)openssl .*?tls\.crt", block("sh", "openssl"))[0]
        subprocess.run(command.replace("DNS:sql.example.org", "IP:127.0.0.1"), shell=True,
                       cwd=self.etc, capture_output=True, check=True)

    def cli(self, *words, **options):
        done = self.assert_done(self.node.cli(*words, environment=self.admin, **options))
        return done.stdout.decode().strip()

    def start_node_with_users(self):
        certs = f"{self.root}/certs"
        support.run_cli("certs", "init", "--dir", certs)
        support.run_cli("certs", "node", "node1", "--host", "127.0.0.1", "--dir", certs)
        self.admin["CARILLON_CERTS"] = f"{certs}/user-admin"
        self.node = self.start(arguments=["--certs", f"{certs}/node1"])
        (self.etc / "password").write_text(PASSWORD)
        for words in (["admin"], ["bob", "--read", "shop"]):
            self.cli("user", "create", *words, "--password-file", self.etc / "password")
        create, token = (line.split()[1:] for line in block("sh", "user token").splitlines())
        self.cli(*create)
        self.token = self.cli(*token)
        self.cli("bucket", "create", "shop")
        self.minute = int(time.time()) // 60 * 60 - 600
        self.load("events", [{"type": "WEB", "page": page, "ms": ms, "timestamp": self.minute + at}
                             for at, page, ms in ((1, "home", 10), (2, "home", 30), (61, "cart", 5),
                                                  (300, "late", 1))])
        self.load("shop", [{"type": "payment", "card": "1234", "timestamp": self.minute}])

    def load(self, bucket, events):
        self.cli("--bucket", bucket, "load", "-",
                 stdin="".join(json.dumps(event) + "\n" for event in events).encode())

    def start_service(self):
        """Its directory of certificates has the admin's key, which no session must use."""
        line = re.search(r"(?m)^ExecStart=\S+ ((?:.*\\\n)*.*)", UNIT.read_text())[1]
        for old, new in (("\\\n", ""), ("${LISTEN}", f"127.0.0.1:{self.port}"),
                         ("${STATE_DIRECTORY}", self.folder),
                         ("/etc/carillon/postgresql", self.root)):
            line = line.replace(old, new)
        with open(self.etc / "service.log", "ab") as log:
            self.service = self.spawn(support.CLI, *shlex.split(line), "--http", self.node.http,
                                      environment=self.admin, stdout=log, stderr=log)
        self.await_service()

    def await_service(self):
        self.addCleanup(self.stop_service)
        self.wait_until(lambda: "pg_hba.conf" in self.refusal("grafana", "", sslmode="disable"),
                        (self.etc / "service.log").read_text)

    def stop_service(self):
        self.service.terminate()
        self.assertEqual(self.service.wait(), 0, (self.etc / "service.log").read_text())

    def connect(self, user, password, **options):
        options = {"sslmode": "verify-full", "sslrootcert": self.etc / "tls.crt", **options}
        return self.enterContext(psycopg.connect(
            host="127.0.0.1", port=self.port, user=user, password=password, autocommit=True,
            **options))

    def refusal(self, user, password, **options):
        """Empty: the login has succeeded."""
        try:
            self.connect(user, password, **options).close()
        except psycopg.OperationalError as error:
            return str(error)
        return ""

    def check_grafana(self):
        (source,) = yaml.safe_load(block("yaml", "datasources"))["datasources"]
        grafana = self.connect(source["user"], self.token, dbname=source["jsonData"]["database"],
                               sslmode=source["jsonData"]["sslmode"])

        def rows(sql):
            return grafana.execute(expand(sql, self.minute, self.minute + 120)).fetchall()

        (version,), = rows("SELECT current_setting('server_version_num')::int/100 as version")
        self.assertGreaterEqual(version, source["jsonData"]["postgresVersion"])
        self.assertFalse(rows("SELECT extversion FROM pg_extension WHERE extname = 'timescaledb'"))
        self.assertCountEqual(rows(TABLES), [("events",), ("web",)])
        self.assertLessEqual({('"time"', "timestamp with time zone"), ("ms", "bigint")},
                             set(rows(COLUMNS)))
        self.assertEqual(rows("SELECT page, AVG(ms) FROM web WHERE (ms > 1 AND page LIKE '%e%') "
                              "GROUP BY page ORDER BY page DESC LIMIT 50"), [("home", 20)])
        first, second = self.minute, self.minute + 60
        panel = block("sql", "$__timeGroupAlias")
        self.assertEqual(rows(panel), [(first, "home", 2), (second, "cart", 1)])
        (complete_to,), = rows("SELECT complete_to('web')")
        self.assertEqual(complete_to.microsecond, 999_999)
        self.assertTrue(second < complete_to.timestamp() < time.time(), complete_to)
        self.assertRegex(str(rows("EXPLAIN VERBOSE " + panel)), "Node Query: .*count.*GROUP BY")
        for sql in ("SELECT $__timeGroup(time, '1m'), max(ms) FROM web "
                    "WHERE time >= $__timeFrom() AND time < $__timeTo() GROUP BY 1 ORDER BY 1",
                    "SELECT $__unixEpochGroupAlias(epoch, '1m'), max(ms) FROM web "
                    "WHERE $__unixEpochFilter(epoch) GROUP BY 1 ORDER BY 1"):
            self.assertEqual(rows(sql), [(first, 30), (second, 5)])
        (moment, epoch), = rows("SELECT $__time(time), $__timeEpoch(time) FROM web "
                                "WHERE $__timeFilter(time) ORDER BY 1 DESC LIMIT 1")
        self.assertEqual((moment.timestamp(), epoch), (second + 1, second + 1))
        return grafana

    def check_wrong_logins(self):
        for user, password in (("bob", "guess"), ("bob", self.token), ("nobody", PASSWORD)):
            self.assertIn("the password, or the token is wrong", self.refusal(user, password))
        self.assertIn("no password supplied", self.refusal("admin", ""))
        self.assertIn("pg_hba.conf", self.refusal("bob", PASSWORD, sslmode="disable"))
        self.assertIn("pg_hba.conf", self.refusal("postgres", PASSWORD))
        self.assertIn('is "bob"', self.refusal("bob", PASSWORD, dbname="grafana"))

    def check_permissions(self, grafana):
        bob = self.connect("bob", PASSWORD)
        self.assertEqual(bob.execute("SELECT card FROM shop.payment").fetchall(), [("1234",)])
        self.assertCountEqual(bob.execute(TABLES).fetchall(), [("shop.events",), ("shop.payment",)])
        self.assertFalse(grafana.execute(
            "SELECT FROM pg_attribute WHERE attname = 'card' UNION ALL "
            "SELECT FROM pg_stat_activity WHERE usename = 'bob' AND state IS NOT NULL").fetchall())
        for sql in ("SET ROLE bob", "SET ROLE postgres", "CREATE TABLE t ()", "SELECT lo_create(0)",
                    "CREATE TEMP TABLE t ()", "DROP FOREIGN TABLE web",
                    "SELECT pg_read_file('origin')",
                    "ALTER SERVER carillon OPTIONS (SET bucket 'shop')"):
            with self.assertRaises(psycopg.errors.InsufficientPrivilege, msg=sql):
                grafana.execute(sql)
        self.cli("user", "revoke", "bob", "--read", "shop")
        with self.assertRaisesRegex(psycopg.Error, "'bob' may not"):
            bob.execute("SELECT card FROM shop.payment")
        for path in pathlib.Path(self.folder).rglob("*"):
            if path.is_file() and path.stat().st_size < 8192:
                self.assertNotIn(self.token.encode(), path.read_bytes(), path)

    def check_a_later_login_refreshes(self):
        self.load("events", [{"type": "deploy", "timestamp": self.minute}])
        self.cli("view", "create", "pages", "SELECT date_trunc('hour', time) AS t, count(*) AS n "
                 "FROM events GROUP BY t", "--since", "-1h")
        self.cli("user", "grant", "bob", "--read", "pages")
        for user, password, tables in (
                ("grafana", self.token, {"deploy", "events", "pages", "web"}),
                ("bob", PASSWORD, {"pages"})):
            os.utime(f"{self.folder}/service/data/users/{user}.refreshed", (0, 0))
            session = self.connect(user, password)
            self.wait_until(lambda: {name for name, in session.execute(TABLES)} == tables,
                            (self.etc / "service.log").read_text)

    def test_users_log_in_by_tls_and_read_only_their_buckets(self):
        self.start_node_with_users()
        self.start_service()
        grafana = self.check_grafana()
        self.check_wrong_logins()
        self.check_permissions(grafana)
        self.check_a_later_login_refreshes()
        self.make_certificate()
        self.wait_until(lambda: not self.refusal("bob", PASSWORD), "the new certificate is in use")
        self.cli("user", "token", "grafana", "--revoke", self.token)
        with self.assertRaisesRegex(psycopg.Error, "unauthorized"):
            grafana.execute("SELECT count(*) FROM web")

        self.stop_service()
        # Kubernetes does that to a volume, and PostgreSQL refuses it.
        os.chmod(f"{self.folder}/service/data", 0o2770)
        self.start_service()
        admin = self.connect("admin", PASSWORD)
        self.assertEqual(admin.execute("SELECT count(*) FROM web, shop.payment").fetchone(), (4,))
        self.stop(self.node)
        self.assertIn("cannot check the login", self.refusal("admin", PASSWORD))

    def names(self, awkward, count, letters="abAB019_.-"):
        made = {self.random.choice("qQ7_") + "".join(self.random.choices(letters, k=length - 1))
                for length in self.random.choices([2, 5, 60, 62, 63, 64], k=count)}
        return [*awkward, *sorted(made)]

    def log_in(self, user, secret):
        """Returns a session whose tables exist, however long the first refresh takes."""
        session = self.connect(user, secret)
        self.wait_until(pathlib.Path(self.folder, f"service/data/users/{user}.refreshed").exists,
                        (self.etc / "service.log").read_text)
        return session

    def test_every_name_of_a_bucket_a_type_and_a_field_works(self):
        self.start_node_with_users()
        self.start_service()
        admin = self.log_in("admin", PASSWORD)
        buckets = self.names(["admin", "logs.prod", "Billing", "billing", "2026", "public", "event",
                              "pg_catalog", "information_schema", "select", "bucket", "b" * 63,
                              "b" * 64], 3)
        for bucket in buckets:
            self.cli("bucket", "create", bucket)
            self.load(bucket, [{"type": "web", "dc": bucket, "timestamp": self.minute}])
        types = self.names(["events", "web", "_web", "text", "pg_class", "order", "größe", "-",
                            "t" * 63, "t" * 64], 3)
        fields = self.names(["", "*", "xmin", "event", "events", "epoch", "a b", "a_b", "A_b", "0",
                             "$1", "%s", "ü" * 40, "ü" * 41], 8, "aA0_.-'\"\\ %;=,{}\nß😀")
        values = {name: f"is {name}" for name in fields}
        inner = {name: f"in {name}" for name in fields}
        self.load("shop", [{"type": one, "timestamp": self.minute, "of": f"type {one}", **values,
                            "inner": inner, "zero\0": 1} for one in types])
        admin.execute("SELECT carillon_refresh()")
        self.assertEqual(admin.execute("SELECT carillon_refresh()").fetchall(), [])
        self.assertEqual(admin.execute("SELECT count(*) FROM events").fetchone(), (4,))
        for bucket in buckets:
            query = SQL("SELECT event_dc FROM {}.web").format(Identifier(schema_of(bucket)))
            self.assertEqual(admin.execute(query).fetchall(), [(bucket,)])
        for one in types:
            table, = admin.execute("SELECT carillon_table(':shop', 'shop', %s)::text",
                                   [[f"type={one}"]]).fetchone()
            (row,) = admin.execute(f"SELECT * FROM {table}").fetchall()
            expected = {f"type {one}", *values.values(), *inner.values()}
            self.assertEqual(expected - set(map(str, row)), set())

    def test_every_name_of_a_user_works(self):
        self.start_node_with_users()
        self.start_service()
        for user in self.names(["postgres", "pg_monitor", "..", "u" * 63, "u" * 64], 2):
            self.cli("user", "create", user, "--read", "events", "--no-password")
            token = self.cli("user", "token", user)
            role = "~postgres" if user == "postgres" else user
            if len(user) == 64 or user.startswith("pg_"):
                role = re.search('use "(.*?)" as the user', self.refusal(user, token))[1]
            with self.log_in(role, token) as session:
                self.assertEqual(session.execute("SELECT count(*), current_setting('is_superuser') "
                                                 "FROM web").fetchone(), (4, "off"), user)
        self.assertIn("is wrong", self.refusal("~bob", PASSWORD))

    def test_users_inherit_nothing_and_cannot_take_all_connections(self):
        self.start_node_with_users()
        self.start_service()
        old = self.log_in("grafana", self.token)
        old.execute("ALTER ROLE grafana SET carillon.strict = on")
        with self.connect("grafana", self.cli("user", "token", "grafana")) as same:
            self.assertEqual(same.execute("SHOW carillon.strict").fetchone(), ("on",))
        self.assertEqual(old.execute(
            "SELECT rolconnlimit, current_setting('max_connections')::int > 2 * rolconnlimit "
            "FROM pg_roles WHERE rolname = user").fetchone(), (100, True))
        with self.assertRaises(psycopg.errors.InsufficientPrivilege):
            old.execute("ALTER ROLE grafana CONNECTION LIMIT -1")
        self.cli("user", "remove", "grafana")
        self.cli("user", "create", "grafana", "--read", "shop", "--no-password")
        new = self.log_in("grafana", self.cli("user", "token", "grafana"))
        self.assertCountEqual(new.execute(TABLES).fetchall(), [("shop.events",), ("shop.payment",)])
        self.assertEqual(new.execute("SHOW carillon.strict").fetchone(), ("off",))
        with self.assertRaises(psycopg.OperationalError):
            old.execute("SELECT 1")
        removed = "SELECT FROM pg_roles WHERE rolname ~ '^removed '"
        self.wait_until(lambda: not new.execute(removed).fetchall(), "the old role is dropped")

    def unpack_release(self):
        """Returns private-server of 0.6.0, beside this build's library, and its environment."""
        scripts = f"{self.folder}/release"
        shutil.copytree(pathlib.Path(support.CLI).parent.parent / "postgres", scripts,
                        ignore=shutil.ignore_patterns("data", "*.sql"))
        subprocess.run(["tar", "-C", scripts, "-xf", pathlib.Path(
            support.REPOSITORY, "tests/data/released/9ef094c5/postgres.tar.zst")], check=True)
        os.mkdir(f"{scripts}/data")  # or it would take that of an installed package
        settings = {"FOLDER": self.folder, "NODES": self.node.http, "BUCKET": "events",
                    "ROLE": "postgres", "CERTS": self.admin["CARILLON_CERTS"],
                    "TLS_CERTIFICATE": f"{self.etc}/tls.crt", "TLS_KEY": f"{self.etc}/tls.key"}
        return f"{scripts}/private-server", {f"CARILLON_PSQL_{name}": value
                                             for name, value in settings.items()}

    def test_the_data_of_0_6_0_opens_with_its_views(self):
        self.start_node_with_users()
        self.cli("view", "create", "pages", "SELECT date_trunc('hour', time) AS t, count(*) AS n "
                 "FROM events GROUP BY t", "--since", "-2h")
        script, settings = self.unpack_release()
        create = "CREATE VIEW slow AS SELECT page, ms FROM web WHERE ms > 5"
        subprocess.run([script, "run", "-qXc", create], env={**os.environ, **settings}, check=True)
        with open(self.etc / "service.log", "ab") as log:
            self.service = self.spawn(script, "serve", stdout=log, stderr=log, environment={
                **settings, "CARILLON_PSQL_LISTEN": f"127.0.0.1:{self.port}"})
        self.await_service()
        self.log_in("admin", PASSWORD).close()
        with psycopg.connect(host=f"{self.folder}/service", port=self.port, user="postgres",
                             dbname="admin") as owner:
            owner.execute(create)
        self.stop_service()

        self.load("events", [{"type": "WEB", "ms": 5.25, "timestamp": self.minute}])
        query = "SELECT sum(ms), (SELECT min(ms) FROM events WHERE ms > 5) FROM slow"
        self.assertEqual(self.cli("psql", "--data", self.folder, "--http", self.node.http, "--",
                                  "-qAtXc", query), "45.25|5.25")
        self.start_service()
        admin = self.log_in("admin", PASSWORD)
        self.assertEqual(admin.execute(query).fetchone(), (45.25, 5.25))
        self.assertEqual(admin.execute("SELECT sum(n) FROM pages, shop.payment").fetchone(), (5,))
        self.wait_until(lambda: not os.path.exists(f"{self.folder}/data/postmaster.pid"),
                        "the private server has stopped")

    def test_a_cluster_without_users_admits_nobody(self):
        self.node = self.start()
        self.start_service()
        self.assertIn("the cluster has no users", self.refusal("admin", PASSWORD))

    def test_wrong_flags_are_refused(self):
        tls = ["--tls-certificate", self.etc / "tls.crt", "--tls-key", self.etc / "tls.key"]
        listen = ["--listen", f"127.0.0.1:{self.port}"]
        for flags, code, message in (
                (tls, 2, "needs --listen"), (listen + tls[:2], 2, "needs --listen"),
                (listen + tls + ["--owner"], 2, "neither --owner"),
                (listen + tls[:3] + [self.etc / "none"], 1, "cannot read"),
                (listen + tls + ["--http", "node.invalid:7481"], 1, "give --certs")):
            done = support.run_cli("psql", "--data", self.folder, *flags, environment=self.admin)
            self.assertIn(message, self.assert_done(done, code).stderr.decode())


if __name__ == "__main__":
    support.main()
