"""Every property of a bucket passes through every codec."""

import json
import pathlib
import re

from harness import backups, support

# Each property: its flag, and a value that a new bucket does not have.
PROPERTIES = {
    "n_val": ("--n-val", 5),
    "w": ("--w", 1),
    "ttl_seconds": ("--ttl", 7200),
    "sync": ("--sync", "interval"),
    "max_chunk_bytes": ("--max-chunk-bytes", 123456),
    "quota_bytes_per_second": ("--quota", 7654321),
    "rack_quorum": ("--rack-quorum", False),
    "columns": ("--columns", False),
    "pinned_fields": ("--pinned-fields", "url,user.name"),
    "log_columns": ("--log-column", "_level=grade"),
}
WANTED = {name: value for name, (_, value) in PROPERTIES.items()}
WANTED["log_columns"] = {"_level": "grade"}
FLAGS = [word for flag, value in PROPERTIES.values()
         for word in (flag, "off" if value is False else value)]


def fields_of(path, declaration):
    """The names of the data members of a struct, or of the fields of a message."""
    text = pathlib.Path(support.REPOSITORY, path).read_text()
    body = re.search(rf"^{declaration} {{$(.*?)^}}", text, re.M | re.S)[1]
    return set(re.findall(r"^  [\w:<>, ]+ ([a-z]\w*)(?: = [^;]*)?;", body, re.M))


def shown(node, bucket):
    properties = json.loads(node.output("--format", "json", "bucket", "show", bucket))
    return {name: properties.get(name) for name in PROPERTIES}


class BucketPropertiesTest(backups.BackupTest):
    def test_the_table_has_every_property(self):
        for path, declaration in (("base/model/bucket.h", "struct BucketProperties"),
                                  ("base/model/bucket.h", "struct BucketChange"),
                                  ("proto/carillon/v1/cluster.proto", "message BucketProperties")):
            self.assertEqual(fields_of(path, declaration), set(PROPERTIES), declaration)

    def test_every_property_survives_grpc_http_a_restart_and_a_backup(self):
        node = self.start()
        node.output("bucket", "create", "plain")
        plain = shown(node, "plain")
        self.assertEqual([name for name in WANTED if plain[name] == WANTED[name]], [])
        node.output("bucket", "create", "created", *FLAGS)
        node.output("bucket", "set", "events", "--yes", *FLAGS)
        with node.client() as client:
            body = client.get("/v1/buckets/created").json()
            del body["name"]
            put = client.request("PUT", "/v1/buckets/put", json.dumps(body))
            self.assertEqual(put.status, 201, put)
        self.stop(node)
        node = self.start()
        destination, restored = self.directory_destination(), self.start_other("restored")
        self.back_up(node, destination)
        self.run_on(restored, destination, "restore")
        for cluster in (node, restored):
            self.assertEqual(shown(cluster, "plain"), plain)
            for bucket in ("created", "events", "put"):
                self.assertEqual(shown(cluster, bucket), WANTED, bucket)

    def test_a_restore_keeps_what_the_admin_chose_for_the_new_cluster(self):
        node, restored = self.start(), self.start_other("restored")
        node.output("bucket", "set", "events", "--ttl", "30d", "--pinned-fields", "old")
        restored.output("bucket", "set", "events", "--pinned-fields", "new")
        destination = self.directory_destination()
        self.back_up(node, destination)
        self.run_on(restored, destination, "restore")
        self.assertEqual(shown(restored, "events"),
                         {**shown(node, "events"), "pinned_fields": "new"})


if __name__ == "__main__":
    support.main()
