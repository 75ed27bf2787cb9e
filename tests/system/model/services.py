"""Starts the followers and the copies that a plan names."""

import os

from harness import hook_program, ports, process
from model import copies, reads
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
        mode = "wb" if self.name == "tail" else "ab"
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


def view(world, _):
    world.command("view", "create", "v", reads.VIEW)


def hook(world, cleanup):
    copy = copies.Hook(world, "hook")
    receiver = hook_program.Program(copy.receive)
    receiver.server.handle_error = lambda *_: None  # a node may die while it sends
    cleanup.callback(receiver.stop)
    world.command("hook", "create", "hook", receiver.url, "--events", "--since", world.origin)


def consume(world, name, *flags):
    world.command("group", "create", name, "--from", world.origin)
    Service(world, name, ["consume", name, *flags])


def storing_batches(world, name):
    os.mkdir(world.path(name))
    return "--exec", f"cat >{name}/$$ && exec mv {name}/$$ {name}/$CARILLON_BATCH.$$.batch"


def group(world, _):
    consume(world, "plain", *storing_batches(world, "plain"))
    copies.Group(world, "plain")


def keyed_group(world, _):
    consume(world, "keyed", "--with-key", *storing_batches(world, "keyed"))
    copies.KeyedGroup(world, "keyed")


def printing_group(world, _):
    consume(world, "printing")
    copies.Printed(world, "printing")


def tail(world, _):
    Service(world, "tail", ["tail", "--from", world.origin])
    copies.Printed(world, "tail")


def export(world, _):
    copies.Export(world, "export")


def table(world, _):
    Service(world, "table", ["export", world.path("table"), "--table", "--every", "1h",
                             "--from", world.origin, "--column", "k:integer"])
    copies.Table(world, "table")


def backup(world, _):
    copies.Backup(world, "backup")


def backup_service(world, _):
    Service(world, "saved", ["backup", world.path("saved"), "--every", "4s", "--bucket", "events"])
    copies.BackupService(world, "saved")


def replica(world, cleanup):
    target = Cluster(world.path("target"), world.programs, world.clock)
    cleanup.callback(target.close)
    target.form(1)
    world.insist(lambda: accepted(
        target.members[0].request("PUT", "/v1/buckets/events", {"ttl": "forever"})))
    Service(world, "replica", ["replicate", world.cluster.endpoints(), "--dc", 1], cluster=target)
    copies.Replica(world, "replica", target.members[0])


def collector(world, _):
    world.collector_address = ports.free_address()
    Service(world, "collector", ["--http", world.collector_address, "--spool", world.path("spool"),
                                 "--open", "demo"], program="carillon-collector")


ALWAYS = [export, backup, group]
OPTIONAL = [view, hook, keyed_group, printing_group, tail, table, backup_service, replica,
            collector]


def start(world, cleanup):
    """`cleanup`: a contextlib.ExitStack."""
    cleanup.callback(lambda: [service.kill() for service in world.services.values()])
    for one in ALWAYS + [one for one in OPTIONAL if one.__name__ in world.plan["followers"]]:
        one(world, cleanup)
