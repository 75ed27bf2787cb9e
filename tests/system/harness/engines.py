"""Query engines that read a table through the view that `export --schema-for` prints.

Each engine is a function that takes that view and some queries in Carillon's SQL, and returns the
rows of each query. `environment` has the keys for a table in S3.
"""

import datetime
import json
import math
import os
import re
import subprocess
import tempfile

from harness import peers, programs, support

CHDB = os.path.join(support.REPOSITORY, "build/chdb/node_modules")
CLICKHOUSE = """
const [view, queries] = JSON.parse(require('fs').readFileSync(0, 'utf8'));
const session = new (require('chdb').Session)();
session.query('SET output_format_json_quote_64bit_integers = 0');
session.query(view);
console.log(JSON.stringify(queries.map(sql => JSON.parse(session.query(sql, 'JSONCompact')).data)));
session.cleanup();
"""
SPARK = """
import json, sys
from pyspark.sql import SparkSession
view, queries = json.load(sys.stdin)
spark = (SparkSession.builder.master("local-cluster[2, 1, 1024]")  # two executor processes
         .config("spark.ui.enabled", "false").config("spark.sql.shuffle.partitions", "4")
         .getOrCreate())
for statement in view.split(";\\n")[:-1]:
    spark.sql(statement)
print(json.dumps([[list(row) for row in spark.sql(sql).collect()] for sql in queries], default=str))
spark.stop()
"""
ALL_MATCHES = r"regexp_replace\((.*?), 'g'\)"


def _output(command, stdin, environment=None, cwd=None):
    return subprocess.run(command, input=stdin, stdout=subprocess.PIPE, check=True, text=True,
                          cwd=cwd, env={**os.environ, "AWS_EC2_METADATA_DISABLED": "true",
                                        "TZ": "UTC", **(environment or {})}).stdout


def install(which):
    subprocess.run([os.path.join(support.REPOSITORY, "tests/system/install_peers"), which],
                   check=True)


def duckdb(view, queries):
    script = "SET autoinstall_known_extensions = false; SET TimeZone = 'UTC';" + view + "".join(
        f"SELECT coalesce(json_group_array(json_array(*COLUMNS(*))), '[]') FROM ({sql});\n"
        for sql in queries)
    lines = _output([peers.DUCKDB, "-list", "-noheader", "-bail"], script).splitlines()
    return [json.loads(line) for line in lines]


def clickhouse(view, queries, environment=None):
    install("engines")
    queries = [re.sub(r"percentile_cont(\(.*?\)) WITHIN GROUP \(ORDER BY ",
                      r"quantileExactInclusive\1(",
                      re.sub(ALL_MATCHES, r"replaceRegexpAll(\1)", sql)) for sql in queries]
    return json.loads(_output(["node", "-e", CLICKHOUSE], json.dumps([view, queries]),
                              {"NODE_PATH": CHDB, **(environment or {})}))


def spark(view, queries):
    install("spark")
    queries = [re.sub(ALL_MATCHES, r"regexp_replace(\1)", sql) for sql in queries]
    python = peers.conda_python("pyspark")
    home = _output([python, "-c", "import pyspark; print(pyspark.__path__[0])"], "").strip()
    with tempfile.TemporaryDirectory() as scratch:
        said = _output([python, "-c", SPARK], json.dumps([view, queries]), {
            "SPARK_LOCAL_IP": "127.0.0.1", "SPARK_HOME": home, "SPARK_SCALA_VERSION": "2.13",
            "SPARK_WORKER_DIR": scratch, "PYSPARK_PYTHON": python}, cwd=scratch)
    return json.loads(said.splitlines()[-1])


def save_shop(path, events):
    """Writes the events of `carillon bench query` to a file, and returns its queries."""
    return json.loads(programs.cli_output("bench", "query", "--events", events, "--save", path))


def _is_same(ours, theirs, tolerance):
    if float in (type(ours), type(theirs)) and None not in (ours, theirs):
        return math.isclose(ours, theirs, rel_tol=tolerance)
    if isinstance(ours, str) and re.match(r"\d{4}-\d\d-\d\d[T ]", ours):
        first, second = (datetime.datetime.fromisoformat(one).replace(tzinfo=None)
                         for one in (ours, theirs))
        return first == second
    return ours == theirs


def first_difference(query, ours, theirs):
    """Compares two answers to a query of save_shop. Returns None if they agree."""
    if len(ours) != len(theirs):
        return f"{len(theirs)} rows, not {len(ours)}"
    for our_row, their_row in zip(ours, theirs):
        cells = list(zip(our_row, their_row, strict=True))[query["first_checked"]:]
        if not all(_is_same(*pair, query["tolerance"]) for pair in cells):
            return f"{their_row}, not {our_row}"
    return None
