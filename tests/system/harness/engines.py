"""Query engines that read a table in a directory, through the view that `export` prints.

Each function takes that view and some queries, and returns the rows of each query.
"""

import json
import os
import subprocess

from harness import peers, support

CHDB = os.path.join(support.REPOSITORY, "build/chdb/node_modules")
CLICKHOUSE = """
const [view, queries] = JSON.parse(require('fs').readFileSync(0, 'utf8'));
const session = new (require('chdb').Session)();
session.query('SET output_format_json_quote_64bit_integers = 0');
session.query(view);
console.log(JSON.stringify(queries.map(sql => JSON.parse(session.query(sql, 'JSONCompact')).data)));
session.cleanup();
"""


def _output(command, stdin, **environment):
    return subprocess.run(command, input=stdin, stdout=subprocess.PIPE, check=True, text=True,
                          env={**os.environ, **environment}).stdout


def duckdb(view, queries):
    script = "SET autoinstall_known_extensions = false; SET TimeZone = 'UTC';" + view + "".join(
        f"SELECT coalesce(json_group_array(json_array(*COLUMNS(*))), '[]') FROM ({sql});\n"
        for sql in queries)
    lines = _output([peers.DUCKDB, "-list", "-noheader", "-bail"], script).splitlines()
    return [json.loads(line) for line in lines]


def clickhouse(view, queries):
    return json.loads(_output(["node", "-e", CLICKHOUSE], json.dumps([view, queries]),
                              NODE_PATH=CHDB))
