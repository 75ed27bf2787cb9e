"""The PostgreSQL service, started as its systemd unit and the manual do, with Grafana's queries."""

import datetime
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
