"""`carillon psql` and the extension in a cluster that has users."""

import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest

import psycopg

from harness import postgres, support

PASSWORD = " correct horse "
COUNT = "SELECT count(*) FROM web"


class LoginsTest(postgres.PostgresTest):
    def setUp(self):
        super().setUp()
        self.folder = tempfile.mkdtemp(prefix="carillon-psql-", dir="/tmp")  # see run_psql
        self.addCleanup(shutil.rmtree, self.folder)
        running = os.path.join(self.folder, "data", "postmaster.pid")
        self.addCleanup(support.poll, lambda: not os.path.exists(running))
        self.base = {"CARILLON_PROFILE": os.path.join(self.root, "profile.json")}

    def write(self, name, text):
        path = os.path.join(self.root, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def prepare(self, **options):
        """Starts a node with one event, one view, and an admin."""
        self.node = self.start(**options)
        self.admin = {**self.base, "CARILLON_USER": "admin",
                      "CARILLON_PASSWORD_FILE": self.write("password", PASSWORD + "\n")}
        self.node.output("user", "create", "admin", "--password-file",
                         self.admin["CARILLON_PASSWORD_FILE"], environment=self.base)
        events = self.write("events", '{"type":"WEB","page":"home"}\n')
        self.as_admin("load", "--time", "now", events)
        self.as_admin("view", "create", "pages", "SELECT date_trunc('hour', time) AS t, count(*) "
                      "AS n FROM events GROUP BY t", "--since", "-1h")

    def as_admin(self, *words):
        return self.node.output(*words, environment=self.admin).decode()

    def add_reader(self, name, bucket="events"):
        """Returns its token, with a line end."""
        self.as_admin("user", "create", name, "--read", bucket, "--no-password")
        return self.as_admin("user", "token", name)

    def ask(self, login, *statements, flags=()):
        """Runs `carillon psql`, and returns its output and then its errors."""
        commands = [word for statement in statements for word in ("-c", statement)]
        done = self.node.cli("psql", "--data", self.folder, "--http", self.node.http, *flags, "--",
                             "-qAtX", *commands, environment={**self.base, **login})
        return (done.stdout + done.stderr).decode().strip()

    def listen_as(self, login):
        """Starts `carillon psql --listen`, and returns a connection to it."""
        server = self.spawn(support.CLI, "psql", "--data", self.folder, "--http", self.node.http,
                            "--listen", support.free_address(), stdout=subprocess.PIPE,
                            environment={**self.base, **login})
        self.addCleanup(postgres.leave, server, self.folder)
        url = server.stdout.readline().decode().strip()
        return self.enterContext(psycopg.connect(url, autocommit=True))

    def test_every_kind_of_login_works(self):
        self.prepare()
        self.assertIn("unauthorized", self.ask({}, COUNT))
        viewer = {"CARILLON_TOKEN": self.add_reader("viewer", "pages")}
        self.assertRegex(self.ask(viewer, "SELECT sum(n) FROM pages"),
                         r"^1\nWARNING: +some tables are missing: .*'read' on 'events'$")
        token = self.add_reader("ann")
        for login in ({"CARILLON_TOKEN": token}, self.admin,
                      {"CARILLON_TOKEN_FILE": self.write("token", token)}):
            self.assertEqual(self.ask(login, COUNT, "SELECT sum(n) FROM pages"), "1\n1", login)
        self.node.output("login", "admin", environment=self.admin)
        self.assertEqual(self.ask({}, COUNT), "1")
        self.assertEqual(os.listdir(os.path.join(self.folder, "logins")), [])

    @unittest.skipUnless(os.geteuid() == 0, "a namespace of process ids needs root")
    def test_a_container_restarts_after_kills_and_stops_its_server(self):
        self.prepare()
        lock = pathlib.Path(self.folder, "data", "postmaster.pid")
        for number in (*[signal.SIGKILL] * 3, signal.SIGTERM):
            container = self.spawn(
                "unshare", "--pid", "--kill-child", "--mount-proc", support.CLI, "psql",
                "--data", self.folder, "--http", self.node.http, "--listen", support.free_address(),
                stdout=subprocess.PIPE, environment={**self.base, **self.admin})
            with psycopg.connect(container.stdout.readline().decode().strip()) as connection:
                self.assertEqual(connection.execute(COUNT).fetchone(), (1,))
            first = pathlib.Path(f"/proc/{container.pid}/task/{container.pid}/children")
            os.kill(int(first.read_text()), number)
            container.communicate()
            self.assertEqual(lock.exists(), number == signal.SIGKILL)

    def test_variables_of_libpq_do_not_lead_to_another_server(self):
        self.prepare()
        port = support.free_port()  # nobody listens there
        shell = {"PGSERVICEFILE": self.write("services", f"[shop]\nhost=127.0.0.1\nport={port}\n"),
                 "PGSERVICE": "shop", "PGHOSTADDR": "127.0.0.1", "PGPORT": str(port),
                 "PGUSER": "shop", "PGOPTIONS": "-c default_transaction_read_only=on"}
        self.assertEqual(self.ask({**self.admin, **shell}, COUNT), "1")

    def test_runs_that_share_a_server_keep_their_own_logins(self):
        certs = os.path.join(self.root, "certs")
        support.run_cli("certs", "init", "--dir", certs)
        support.run_cli("certs", "node", "node1", "--host", "127.0.0.1", "--dir", certs)
        authority = os.path.join(self.root, "authority")
        os.mkdir(authority)
        shutil.copy(os.path.join(certs, "ca.crt"), authority)
        by_certificate = {"CARILLON_CERTS": os.path.join(certs, "user-admin")}
        self.base.update(by_certificate)
        self.prepare(arguments=["--certs", os.path.join(certs, "node1")])
        self.base["CARILLON_CERTS"] = authority
        token = self.add_reader("grafana")
        panel = self.listen_as({"CARILLON_TOKEN_FILE": self.write("token", token)})

        self.assertEqual(self.ask(by_certificate, "CREATE VIEW home AS SELECT page FROM web",
                                  "SELECT * FROM home", flags=["--owner"]), "home")
        self.assertIn("unauthorized", self.ask({}, COUNT))
        stranger = {"CARILLON_TOKEN": self.add_reader("bob", "other")}
        self.assertIn("ERROR:  'bob' may not", self.ask(stranger, "SELECT * FROM home"))
        self.assertIn("in use for", self.ask(self.admin, COUNT, flags=["--bucket", "other"]))
        self.assertEqual(panel.execute("SELECT count(*) FROM home").fetchone(), (1,))
        with self.assertRaises(psycopg.errors.InsufficientPrivilege):
            panel.execute("SET ROLE postgres")

        def count_or_error():
            try:
                return panel.execute(COUNT).fetchone()
            except psycopg.Error as error:
                return str(error)

        self.as_admin("user", "token", "grafana", "--revoke", token.strip())
        self.assertIn("unauthorized", count_or_error())
        self.write("token", self.as_admin("user", "token", "grafana"))
        self.wait_until(lambda: count_or_error() == (1,), count_or_error)

    def test_a_view_uses_the_user_mapping_of_its_owner(self):
        self.prepare()
        token = self.add_reader("ann")
        said = self.ask(
            self.admin,
            f"CREATE SERVER own FOREIGN DATA WRAPPER carillon OPTIONS (nodes '{self.node.http}')",
            f"CREATE USER MAPPING FOR postgres SERVER own OPTIONS (token '{token}')",
            "CREATE FOREIGN TABLE raw (time timestamptz, page text) SERVER own",
            "CREATE VIEW rows AS SELECT page FROM raw",
            "CREATE VIEW groups AS SELECT count(*) FROM raw",
            "CREATE ROLE analyst", "GRANT SELECT ON raw, rows, groups TO analyst",
            "GRANT USAGE ON FOREIGN SERVER own TO analyst", "SET ROLE analyst",
            "SELECT * FROM rows", "SELECT * FROM groups", "SELECT * FROM raw",
            f"CREATE USER MAPPING FOR analyst SERVER own OPTIONS (token_file '{self.root}/token')",
            flags=["--owner"])
        self.assertRegex(said, r"^home\n1\nERROR: +unauthorized.*\nERROR: +only a superuser")


if __name__ == "__main__":
    support.main()
