"""Starts the followers and the copies that a plan names."""

import os

from harness import hook_program, ports, process
from model import copies, reads, sum_hook
from model.nodes import Cluster
from model.world import accepted


class Service:
    """A program that runs beside a cluster. Its standard output goes to the file NAME.out."""

    def __init__(self, world, name, words, program="carillon", cluster=None):
        self.world, self.name, self.words, self.program = world, name, words, program
        self.cluster = cluster or world.cluster
        self.running = None
        world.services[name] = self
        self.restart()

    def restart(self):
        self.kill()
        world = self.world
        endpoints = ",".join(node.grpc for node in self.cluster.members)
        # A new tail begins again with the first event.
        mode = "wb" if self.words[0] == "tail" else "ab"
        with open(world.path(f"{self.name}.out"), mode) as output, world.service_clock.in_use():
            self.running = process.Process(
                [os.path.join(world.programs, self.program), "--endpoint", endpoints, *self.words],
                world.path(f"{self.name}.log"), stdout=output, cwd=world.root)

    def check_is_running(self):
        if (code := self.running.process.poll()) is not None:
            raise AssertionError(f"{self.name} has exited with {code}: {self.running.log()[-600:]}")

    def kill(self):
        if self.running:
            self.running.kill()


def view(world, bucket):
    world.command("view", "create", bucket.name_of("v"), reads.VIEW.format(bucket=bucket.name))
    bucket.has_view = True


def alert(world, bucket):
    world.command("alert", "create", "users", f"SELECT u, count(*) AS n FROM {bucket.name} "
                  "WHERE time > '-1h' GROUP BY u", "--every", "5s")


def hook(world, bucket):
    copy = copies.Hook(world, bucket, "hook")
    receiver = hook_program.Program(copy.receive)
    receiver.server.handle_error = lambda *_: None  # a node may die while it sends
    world.cleanup.callback(receiver.stop)
    world.command("hook", "create", copy.name, receiver.url, "--bucket", bucket.name, "--events",
                  "--since", bucket.origin)


def serve(copy, *words, **options):
    """Starts the command that fills `copy`."""
    Service(copy.world, copy.name, [*words, "--bucket", copy.bucket.name], **options)


def consume(copy, *flags):
    copy.world.command("group", "create", copy.name, "--bucket", copy.bucket.name, "--from",
                       copy.bucket.origin)
    serve(copy, "consume", copy.name, *flags)


def store_batches(copy, *flags):
    name = copy.name
    os.mkdir(copy.world.path(name))
    consume(copy, *flags, "--exec",
            f"cat >{name}/$$ && exec mv {name}/$$ {name}/$CARILLON_BATCH.$$.batch")


def group(world, bucket):
    store_batches(copies.Group(world, bucket, "plain"))


def keyed_group(world, bucket):
    store_batches(copies.KeyedGroup(world, bucket, "keyed"), "--with-key")


def printing_group(world, bucket):
    consume(copies.PrintedGroup(world, bucket, "printing"), "--partial")


def tail(world, bucket):
    serve(copies.Printed(world, bucket, "tail"), "tail", "--from", bucket.origin, "--partial")


def export(world, bucket):
    copies.Export(world, bucket, "export")


def table(world, bucket):
    copy = copies.Table(world, bucket, "table")
    serve(copy, "export", world.path(copy.name), "--table", "--every", "1h", "--from",
          bucket.origin, "--column", "k:integer")


def backup(world, bucket):
    copies.Backup(world, bucket, "backup")


def backup_service(world, bucket):
    copy = copies.BackupService(world, bucket, "saved")
    serve(copy, "backup", world.path(copy.name), "--every", "4s")


def replica(world, bucket):
    if world.target is None:
        world.target = Cluster(world.path("target"), world.programs, world.clock)
        world.cleanup.callback(world.target.close)
        world.target.form(1)
    copy = copies.Replica(world, bucket, "replica")
    world.insist(lambda: accepted(
        copy.node.request("PUT", f"/v1/buckets/{bucket.name}", {"ttl": "forever"})))
    serve(copy, "replicate", world.cluster.endpoints(), "--dc", 1, cluster=world.target)


def collector(world, _):
    world.collector_address = ports.free_address()
    Service(world, "collector", ["--http", world.collector_address, "--spool", world.path("spool"),
                                 "--open", "demo"], program="carillon-collector")


ALWAYS = [export, backup, group]
OPTIONAL = [view, hook, keyed_group, printing_group, tail, table, backup_service, replica,
            collector, alert]
BY_NAME = {one.__name__: one for one in ALWAYS + OPTIONAL}


def start(world):
    """Those of the bucket `events`."""
    world.cleanup.callback(lambda: [service.kill() for service in world.services.values()])
    for one in ALWAYS + [one for one in OPTIONAL if one.__name__ in world.plan["followers"]]:
        one(world, world.events)
    if "hook" in world.plan["followers"]:
        sum_hook.start(world, world.events)
