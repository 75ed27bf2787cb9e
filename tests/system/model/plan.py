"""Turns a seed into a plan: a cluster, its followers, and a list of steps. A plan is JSON.

Single random steps rarely line up five or six in the order that makes the first shown, the first
stored, and the first whole second differ. So a plan also has *stories*: such orders, with random
sizes, and with random steps in between.
"""

import random

from model.bucket import DAY, HOUR

# The ttls and the pauses of the single steps. A ttl of 0 is forever.
SCALES = [
    ([25, 50, 90, 600, 3 * HOUR], [20, 60, 400, 1000]),
    ([HOUR, 3 * HOUR, 6 * HOUR, 12 * HOUR, 2 * DAY], [60, 600, 4000, 9000, 5 * HOUR, 26 * HOUR]),
    ([4 * HOUR, 30 * HOUR, 3 * DAY, 8 * DAY, 30 * DAY, 0], [4000, 26 * HOUR, 3 * DAY, 10 * DAY]),
]
WEIGHTS = {
    "post": 14, "load": 5, "load_again": 2, "post_again": 2, "collect": 3,
    "delete_where": 8, "delete_range": 3, "undo_deletion": 1, "erase": 1, "recreate_bucket": 1.5,
    "set_ttl": 9, "pass_time": 7, "set_columns": 1, "prune": 1, "restore": 2, "set_replicas": 5,
    "kill": 3, "pause": 1, "heal": 4, "kill_all": 1, "kill_service": 2,
    "change_ring": 1.5, "replace_disk": 0.7, "jump_clocks": 2, "check": 3,
    "repeat_across_split": 3, "delete_beside_lost_export": 2,
}
MOVES_THE_EDGE = {"set_ttl", "pass_time", "jump_clocks"}
NEEDS_A_RING = {"kill", "pause", "change_ring", "replace_disk", "repeat_across_split"}
SAFE_IN_A_MIXED_RING = {"post", "load", "collect", "kill", "heal", "kill_service", "pass_time",
                        "delete_where", "delete_range"}
SHAPES = ["now", "hour", "hour", "dense", "edge", "known", "spread"]
FOLLOWERS = ["view", "hook", "keyed_group", "printing_group", "tail", "table", "backup_service",
             "replica", "collector", "alert"]
DRILL_FOLLOWERS = ["view", "hook", "group", "keyed_group", "printing_group", "tail", "export",
                   "table", "backup_service"]
DRILL_FAULTS = ["readmit_node", "replace_dead_node", "lose_majority", "unmount_disk", "empty_disk",
                "damage_chunks"]
UNFIT_FOR_THE_DRILL = {"replace_disk", "post_again", "load_again"}  # they ignore its losses


def step(name, **arguments):
    return {"step": name, **arguments}


def raise_after_expiry(chance):
    """Half of an hour expires before a raise. The first shown second is then not whole."""
    ttl = chance.choice([5 * HOUR, 30 * HOUR, 8 * DAY])
    return [step("set_ttl", ttl=ttl), step("post", shape="oldest hour"), step("check"),
            step("expire_half_an_hour"), step("set_ttl", ttl=chance.choice([2 * ttl, 0])),
            step("post", shape=chance.choice(["before whole", "known"])), step("delete_user"),
            step("check")]


def undone_shortening(chance):
    """Old events are hidden while the nodes clean up. They are stored, but not shown."""
    short = chance.choice([HOUR, DAY])
    return [step("set_ttl", ttl=30 * DAY), step("post", shape="weeks ago"), step("check"),
            step("set_ttl", ttl=short), step("post", shape="now"),
            step("pass_time", seconds=short + DAY), step("let_nodes_clean_up"),
            step("set_ttl", ttl=chance.choice([30 * DAY, 40 * DAY])), step("post", shape="known"),
            step("delete_user"), step("check")]


def raise_beside_ring_change(_):
    """Some replicas copy a record while a raise extends it, and others keep the original."""
    return [step("set_ttl", ttl=2 * DAY), step("post", shape="spread"),
            step("set_ttl", ttl=30 * DAY), step("change_ring"), step("set_ttl", ttl=2 * DAY),
            step("pass_time", seconds=3 * DAY), step("set_ttl", ttl=30 * DAY), step("check")]


def deletion_out_of_sight(chance):
    """The deleted events are hidden, or they expire before all copies have run."""
    hide, expire = step("set_ttl", ttl=HOUR), step("pass_time", seconds=3 * HOUR)
    middle = chance.choice([[hide, step("delete_user")], [step("delete_user"), hide],
                            [step("delete_user"), expire], [expire, step("delete_user")]])
    return [step("set_ttl", ttl=DAY), step("post", shape="oldest hour"), step("check"), *middle,
            step("check")]


def change_under_column_files(chance):
    """Events are deleted, hidden, or expire while column files hold them."""
    change = chance.choice([step("delete_user"), step("delete_user"), step("set_ttl", ttl=HOUR),
                            step("pass_time", seconds=2 * DAY)])
    return [step("set_ttl", ttl=2 * DAY), step("fill_column_files"), change, step("check")]


def clock_jump(chance):
    return step("jump_clocks", seconds=chance.choice([2 * HOUR, 40 * DAY, 40 * DAY, -2 * HOUR]),
                of=chance.choice(["node", "nodes", "nodes", "services"]),
                restarts=chance.choice(["before", "after", "never"]))


def wrong_clocks(chance):
    """The copies have progress to lose, and late events show whether they have lost it."""
    return [step("set_ttl", ttl=8 * DAY), step("post", shape="spread"), step("collect"),
            step("check"), clock_jump(chance), step("post", shape="known"), step("collect"),
            step("check")]


def drill_followers(chance, loses_two_nodes):
    """Pairs of a bucket and a follower: those from the start, and those that begin after a fault.

    Followers poll, so in most plans a bucket that can lose nothing gets only some kinds."""
    has_all = chance.random() < 0.25
    is_complete = {"single": True, "double": has_all or loses_two_nodes, "triple": has_all}
    pairs = [[bucket, name] for bucket in is_complete for name in DRILL_FOLLOWERS
             if is_complete[bucket] or chance.random() < 0.25]
    late = [pair for pair in pairs if chance.random() < 0.2]
    return [pair for pair in pairs if pair not in late], late


def lost_disks(chance):
    """The drill: two faults meet buckets with n_val 1, 2, and 3, and each is repaired."""
    faults = chance.sample(DRILL_FAULTS, 2)
    early, late = drill_followers(chance, "lose_majority" in faults)
    steps = [step("begin_drill"), step("follow_drill", followers=early)]
    for number, fault in enumerate(faults):
        erasure = [step("delete_in_drill")]
        steps += [*erasure * (number == 1 and chance.random() < 0.5), step("collect"), step(fault)]
        steps += [step("follow_drill", followers=late)] * (number == 0)
        steps += [step("check_drill"), *erasure * (chance.random() < 0.4)]
        ways = [*chance.sample(["replicate", "load", "repeat"], chance.randrange(3)), "restore"]
        deletes = chance.choice([None, "meanwhile", "meanwhile", "after a kill", "after a kill"])
        steps += [step("refill", ways=ways, deletes=deletes), step("check_drill")]
        steps += [step("close_losses")] * (number == 1 or chance.random() < 0.5)
    return steps + [step("end_drill")]


STORIES = {story.__name__: story for story in (
    raise_after_expiry, undone_shortening, raise_beside_ring_change, deletion_out_of_sight,
    change_under_column_files, wrong_clocks, lost_disks)}


class Planner:
    def __init__(self, seed):
        self.chance = random.Random(seed)
        self.ttls, self.pauses = self.chance.choice(SCALES)
        # Each seed leaves out some steps, so that the others meet more often.
        self.weights = {
            name: weight * (1 if name in ("post", "heal") else self.chance.choice([0, 1, 1, 1, 2]))
            for name, weight in WEIGHTS.items()}

    def single_step(self, names=WEIGHTS.keys()):
        chance, names = self.chance, sorted(names)
        (name,) = chance.choices(names, [self.weights[one] for one in names])
        result = clock_jump(chance) if name == "jump_clocks" else step(name)
        if name in ("post", "load", "delete_where", "delete_range", "set_ttl", "set_columns"):
            if chance.random() < 0.15:
                result["bucket"] = "side"
            if chance.random() < 0.12:
                result["kill_after_ms"] = chance.randrange(100)
        if name in ("set_replicas", "repeat_across_split") and chance.random() < 0.5:
            result["bucket"] = "side"
        if name in ("post", "load"):
            result["shape"] = chance.choice(SHAPES)
        if name in ("set_ttl", "recreate_bucket"):
            result["ttl"] = chance.choice(self.ttls)
        if name == "pass_time":
            result["seconds"] = chance.choice(self.pauses)
        return result

    def single_steps(self, count, names=WEIGHTS.keys()):
        return [self.single_step(names) for _ in range(count)]

    def story(self, name):
        steps, unfit = [], MOVES_THE_EDGE | (UNFIT_FOR_THE_DRILL if name == "lost_disks" else set())
        for one in STORIES[name](self.chance):
            steps += [one, *self.single_steps(self.chance.random() < 0.25, WEIGHTS.keys() - unfit)]
        return steps

    def upgrade(self, nodes):
        """The last release raises a ttl, and that story ends after the upgrade."""
        before = self.single_steps(4, SAFE_IN_A_MIXED_RING)
        story = raise_after_expiry(self.chance)
        steps = before + story[:-2]
        for node in range(nodes):
            steps += [step("upgrade_node", number=node),
                      self.single_step(SAFE_IN_A_MIXED_RING - MOVES_THE_EDGE)]
        return steps + [step("upgrade_services"), step("finish_upgrade")] + story[-2:]


def of_seed(seed, length, upgrades=False, first_story=None, nodes=None):
    planner = Planner(seed)
    chance, nodes = planner.chance, nodes or 3 + seed % 2
    steps = planner.upgrade(nodes) if upgrades else []
    stories = chance.sample(sorted(STORIES), len(STORIES))
    if first_story:
        steps += planner.story(first_story)
        length = max(length, len(steps))
    while len(steps) < length:
        steps += planner.single_steps(chance.randrange(3, 9))
        if "lost_disks" in stories and (nodes == 1 or step("begin_drill") in steps):
            stories.remove("lost_disks")  # it needs a ring, and runs once
        story = planner.story(stories[0])
        if len(steps) + len(story) <= length:
            steps += story
        stories.append(stories.pop(0))
    steps = steps[:length]
    if nodes == 1:
        steps = [step("kill_all") if one["step"] in NEEDS_A_RING else one for one in steps]
        for one in steps:
            one.pop("kill_after_ms", None)
    if steps[-1]["step"] != "check":
        steps.append(step("check"))
    followers = [name for name in FOLLOWERS if upgrades or chance.random() < 0.45
                 or (name == "collector" and first_story == "lost_disks")]
    return {"seed": seed, "nodes": nodes, "upgrades": upgrades,
            "ttl": chance.choice(planner.ttls[:-1]), "first_minute": chance.randrange(60),
            "followers": followers, "second_disks": step("begin_drill") in steps,
            "steps": [{**one, "seed": chance.randrange(10**6)} for one in steps]}
