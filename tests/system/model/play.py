"""Runs the steps of one plan, until a check fails."""

import json
import os
import pathlib
import random
import shutil
import tempfile
import time
import traceback

from model import deletions, drill, operations, reads, services, writes
from model.world import World

STEPS = {step.__name__: step
         for step in writes.STEPS + deletions.STEPS + operations.STEPS + drill.STEPS}


def take_step(world, step, seed, kill_after_ms=None, **arguments):
    world.chance = random.Random(seed)
    if kill_after_ms is not None:
        world.kill_soon(kill_after_ms / 1000)
    STEPS[step](world, **arguments)
    world.await_killer()
    writes.note_complete_seconds(world)
    world.cluster.check_no_crash()
    for service in world.services.values():
        service.check_is_running()
    reads.check(world, world.buckets[arguments.get("bucket", "events")], 2)


def play(world):
    with world.cleanup as cleanup:
        cleanup.enter_context(world.clock.in_use())
        cleanup.callback(world.cluster.close)
        world.cluster.form(world.plan["nodes"])
        for bucket in world.buckets.values():
            world.create_bucket(bucket)
        services.start(world)
        for step in world.plan["steps"]:
            world.counts["steps"] += 1
            world.log(f"step {world.counts['steps']} at {world.now():.0f}: {json.dumps(step)}")
            take_step(world, **step)
        operations.check_disks(world)


def plan_text(plan):
    """JSON with a line for each step."""
    setup = json.dumps({name: value for name, value in plan.items() if name != "steps"})
    return setup[:-1] + ', "steps": [\n' + ",\n".join(map(json.dumps, plan["steps"])) + "\n]}\n"


def cpu_seconds():
    """Of this process, and of its children that have ended."""
    return sum(os.times()[:4])


def run(plan, prints_steps):
    """Returns whether the plan has passed, and a report."""
    root = tempfile.mkdtemp(prefix=f"carillon-model-{plan['seed']}-")
    pathlib.Path(root, "plan.json").write_text(plan_text(plan), encoding="ascii")
    began, cpu_before = time.monotonic(), cpu_seconds()
    with open(os.path.join(root, "steps.log"), "w", encoding="utf-8", buffering=1) as file:
        def log(text):
            line = f"{time.monotonic() - began:6.1f} s  {text}"
            print(line, file=file)
            if prints_steps:
                print(line)

        world = World(root, plan, log)
        try:
            play(world)
        except Exception as error:  # pylint: disable=broad-except
            log(traceback.format_exc())
            return False, (f"seed {plan['seed']} FAILED in step {world.counts['steps']}: {error}\n"
                           f"  again: tests/system/model/run --replay {root}/plan.json")
    shutil.rmtree(root)
    counts = ", ".join(f"{count} {name}" for name, count in world.counts.items())
    return True, (f"seed {plan['seed']} passed in {time.monotonic() - began:.0f} s, with "
                  f"{cpu_seconds() - cpu_before:.0f} s of CPU: {counts}")
