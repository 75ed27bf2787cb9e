#!/usr/bin/env python3
"""Writes generated events in the shape of JSONBench's: the firehose of a social network.

    tests/bench/social_events.py social.ndjson 1000000

Most bytes are ids and hashes, which do not compress. social_events.sql has the queries.
"""

import argparse
import base64
import json
import random
import string
import time
from typing import Any

FIRST_SECOND = 1_732_000_000
EVENTS_A_SECOND = 1_500
COLLECTIONS = {"feed.like": 45, "graph.follow": 36, "feed.post": 9, "feed.repost": 6,
               "graph.block": 2, "actor.profile": 1, "graph.listitem": 1}  # with their weights


class Network:
    """A few of its users, posts, and words are much more frequent than the others."""

    def __init__(self, events: int) -> None:
        self.some = some = random.Random(1)
        self.users = [f"did:plc:{self.new_id(24)}" for _ in range(events // 4 + 1)]
        self.words = ["".join(some.choices(string.ascii_lowercase, k=some.randint(2, 9)))
                      for _ in range(20_000)]
        self.posts = [{"cid": f"bafyrei{self.new_id(52)}",
                       "uri": f"at://{self.pick(self.users)}/app.bsky.feed.post/{self.new_id(13)}"}
                      for _ in range(events // 4 + 1)]

    def new_id(self, length: int) -> str:
        return base64.b32encode(self.some.randbytes(length * 5 // 8 + 1))[:length].decode().lower()

    def pick(self, values: list[Any]) -> Any:
        return values[int(len(values) * self.some.random() ** 3)]

    def text(self, most_words: int) -> str:
        return " ".join(self.pick(self.words) for _ in range(self.some.randint(1, most_words)))

    def record(self, collection: str) -> dict[str, Any]:
        if collection == "actor.profile":
            return {"displayName": self.text(2), "description": self.text(25)}
        if collection != "feed.post":
            return {"subject": self.pick(self.posts if "feed" in collection else self.users)}
        post = {"langs": [self.pick(["en", "ja", "pt", "es", "de"])], "text": self.text(30)}
        if self.some.random() < 0.5:
            return post
        return {**post, "reply": {"parent": self.pick(self.posts), "root": self.pick(self.posts)}}

    def event(self, number: int) -> dict[str, Any]:
        micros = FIRST_SECOND * 10**6 + int((number + self.some.random()) * 1e6 / EVENTS_A_SECOND)
        head = {"did": self.pick(self.users), "time_us": micros}
        if self.some.random() < 0.005:
            return {**head, "kind": "identity", "identity": {"handle": self.text(1), "seq": number}}
        collection, = self.some.choices(list(COLLECTIONS), list(COLLECTIONS.values()))
        commit: dict[str, Any] = {
            "rev": f"3lbhu{self.new_id(8)}", "operation": "delete",
            "collection": f"app.bsky.{collection}", "rkey": f"3lbhu{self.new_id(8)}"}
        if self.some.random() < 0.96:
            second = time.strftime("%FT%T", time.gmtime(micros // 10**6))
            commit.update(operation="create", cid=f"bafyrei{self.new_id(52)}", record={
                "$type": commit["collection"],
                "createdAt": f"{second}.{self.some.randrange(1000):03}Z",
                **self.record(collection)})
        return {**head, "kind": "commit", "commit": commit}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("file")
    parser.add_argument("events", type=int)
    options = parser.parse_args()
    network = Network(options.events)
    with open(options.file, "w", encoding="ascii") as file:
        for number in range(options.events):
            print(json.dumps(network.event(number), separators=(",", ":")), file=file)


if __name__ == "__main__":
    main()
