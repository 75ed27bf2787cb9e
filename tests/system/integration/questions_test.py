"""The examples of docs/using/QUERIES.md: each is asked, and has the columns that the page shows.

CARILLON_SHOW=1 prints the answers of this minute, for the page."""

import json
import os
import re
import subprocess
import time

from harness import support

PAGE = os.path.join(support.REPOSITORY, "docs/using/QUERIES.md")
EVENTS = 20_000
HOURS = 26


def events(chance):
    """Of a shop, over more than a day; the last ten minutes have a fifth of them."""
    now = int(time.time()) - 5
    for number in range(EVENTS):
        ago = chance.randrange(600) if number % 5 == 0 else chance.randrange(HOURS * 3600)
        kind = chance.choice(["WEB", "WEB", "WEB", "API"])
        page = chance.choice(["home", "search", "hotel", "checkout"])
        failed = chance.random() < (0.08 if page == "checkout" else 0.01)
        yield {"timestamp": now - ago, "type": kind, "subtype": chance.choice(["app", "mobile"]),
               "id": f"e{number}", "page": page, "status": 500 if failed else 200,
               "visitor": f"v{chance.randrange(3000)}", "variant": chance.choice("AB"),
               "price": round(chance.gauss(100, 20), 2),
               "tuning": {"wallclock": round(chance.lognormvariate(3, 1), 1)}}


def examples():
    """Pairs of a command and what the page shows under it."""
    with open(PAGE, encoding="utf-8") as file:
        text = file.read()
    text = text[text.index("## Examples"):text.index("## From programs")]
    return re.findall(r"```sh\n(.*?)```\n\n```\n(.*?)```", text, re.DOTALL)


class QuestionsTest(support.NodeTest):
    def test_the_page_s_examples(self):
        node = self.start()
        lines = "".join(json.dumps(event) + "\n" for event in events(self.random))
        self.assert_done(node.cli("load", "-", stdin=lines.encode()))
        found = examples()
        self.assertGreaterEqual(len(found), 9)
        for command, shown in found:
            answer = self.assert_done(subprocess.run(
                ["bash", "-c", command], capture_output=True, check=False, env=dict(
                    os.environ, CARILLON_ENDPOINT=node.grpc,
                    PATH=f"{support.BINARIES}:{os.environ['PATH']}"))).stdout.decode()
            if "CARILLON_SHOW" in os.environ:
                print(command + "\n" + "\n".join(answer.splitlines()[:6]) + "\n", flush=True)
            self.assertEqual(answer.splitlines()[0].split(), shown.splitlines()[0].split(), command)
            self.assertGreater(len(answer.splitlines()), 1, command)


if __name__ == "__main__":
    support.main()
