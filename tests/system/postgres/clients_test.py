"""The examples of docs/using/POSTGRESQL.md, and the drivers that the page names."""

import glob
import json
import os
import pathlib
import re
import subprocess
import time

from harness import postgres, support

PAGE = os.path.join(support.REPOSITORY, "docs/using/POSTGRESQL.md")
MODULES = os.path.join(support.REPOSITORY, "build", "postgres-clients")
JDBC = "/usr/share/java/postgresql.jar"
PAGES = {"home": 40, "search": 30, "hotel": 20}

PSYCOPG = """
import psycopg

with psycopg.connect("postgresql://reader:PASSWORD@127.0.0.1:5433/carillon") as database:
    for page, views in database.execute(
            "SELECT page, count(*) FROM web WHERE time > now() - interval '1 hour' GROUP BY page"):
        print(page, views)
"""
JAVA = """
import java.sql.DriverManager;

public class Pages {
  public static void main(String[] arguments) throws Exception {
    var url = "jdbc:postgresql://127.0.0.1:5433/carillon";
    try (var database = DriverManager.getConnection(url, "reader", "PASSWORD");
         var query = database.prepareStatement(
             "SELECT page, count(*) FROM web WHERE status >= ? GROUP BY page")) {
      query.setInt(1, 200);
      var rows = query.executeQuery();
      while (rows.next()) System.out.println(rows.getString(1) + " " + rows.getLong(2));
    }
  }
}
"""
NODE_POSTGRES = """
import pg from "pg";

const database = new pg.Client("postgresql://reader:PASSWORD@127.0.0.1:5433/carillon");
await database.connect();
const { rows } = await database.query(
  "SELECT time, page, ms FROM web WHERE ms > $1 ORDER BY time DESC LIMIT 10", [100]);
console.table(rows);
await database.end();
"""


def example(language, containing):
    with open(PAGE, encoding="utf-8") as file:
        blocks = re.findall(rf"```{language}\n(.*?)```", file.read(), re.DOTALL)
    return next(block for block in blocks if containing in block)


class ClientsTest(postgres.PostgresTest):
    def test_examples(self):
        node = self.start()
        now = time.time() - 5
        events = [{"timestamp": now - number, "type": "WEB", "page": page, "ms": 10 * number,
                   "status": 200} for page, count in PAGES.items() for number in range(count)]
        self.assert_done(node.cli(
            "load", "-", stdin="".join(json.dumps(event) + "\n" for event in events).encode()))
        self.address = f"127.0.0.1:{support.free_port()}"
        self.url = self.listen(node, self.address)
        for look in (self.look_at_psql, self.look_at_psycopg, self.look_at_pandas,
                     self.look_at_jdbc, self.look_at_node_postgres):
            with self.subTest(look.__name__):
                look()

    def test_a_directory_whose_path_is_too_long_for_a_socket(self):
        self.run_psql([self.start()], "--", "-qAtXc", "SELECT 7", prefix="carillon-psql-" * 9)
        self.assertEqual((self.psql.stdout.read(), self.psql.wait()), (b"7\n", 0))

    def test_the_data_of_another_version_of_postgresql_is_set_aside(self):
        node = self.start()
        self.run_psql([node], "--", "-qAtXc", "SHOW server_version_num")
        version = int(self.psql.stdout.read()) // 10000
        self.assertEqual(str(version), os.environ.get("CARILLON_PSQL_VERSION", str(version)))
        self.psql.wait()
        data = pathlib.Path(self.folder, "data")
        self.wait_until(lambda: not (data / "postmaster.pid").exists(), "the server has stopped")
        (data / "PG_VERSION").write_text("14\n")
        done = self.assert_done(node.cli("psql", "--data", self.folder, "--http", node.http, "--",
                                         "-qAtXc", "SELECT count(*) FROM events"))
        self.assertEqual(done.stdout, b"0\n")
        self.assertIn(f"the old database is now in {data}.14", done.stderr.decode())
        self.assertEqual((data / "PG_VERSION").read_text(), f"{version}\n")

    def run_example(self, command, text="", **options):
        """Its output, with the address and the password of this test's server."""
        text = text.replace("PASSWORD", self.url.split(":")[2].split("@")[0])
        text = text.replace("127.0.0.1:5433", self.address)
        done = subprocess.run(command, input=text.encode(), capture_output=True, timeout=60,
                              check=False, **options)
        self.assertEqual(done.returncode, 0, done.stderr.decode())
        return done.stdout.decode()

    def look_at_psql(self):
        query = example("sql", "round(avg(ms))")
        self.assertEqual(self.run_example(["psql", self.url, "-qAt"], query),
                         "home|40|195\nsearch|30|145\nhotel|20|95\n")
        self.assertIn('Foreign table "public.web"',
                      self.run_example(["psql", self.url], "\\d web"))

    def look_at_psycopg(self):
        said = self.run_example(["python3", "-"], PSYCOPG)
        self.assertEqual(sorted(said.splitlines()), ["home 40", "hotel 20", "search 30"])

    def look_at_pandas(self):
        said = self.run_example(["python3", "-"], example("python", "pandas"))
        self.assertRegex(said, r"(?s)views +ms\ncount .*mean .*max ")

    def look_at_jdbc(self):
        path = os.path.join(self.root, "Pages.java")
        text = JAVA.replace("PASSWORD", self.url.split(":")[2].split("@")[0])
        with open(path, "w", encoding="utf-8") as file:
            file.write(text.replace("127.0.0.1:5433", self.address))
        said = self.run_example(["java", "-cp", JDBC, path])
        self.assertEqual(sorted(said.splitlines()), ["home 40", "hotel 20", "search 30"])

    def look_at_node_postgres(self):
        if not glob.glob(os.path.join(MODULES, "node_modules", "pg", "package.json")):
            done = subprocess.run(
                ["npm", "install", "--prefix", MODULES, "--no-audit", "--no-fund", "--silent",
                 "pg@8.16.3"], capture_output=True, timeout=120, check=False)
            self.assertEqual(done.returncode, 0, done.stderr.decode()[-500:])
        said = self.run_example(["node", "--input-type=module", "-"], NODE_POSTGRES, cwd=MODULES)
        self.assertEqual(said.count("'home'") + said.count("'search'") + said.count("'hotel'"), 10)


if __name__ == "__main__":
    support.main()
