"""The steps that delete events."""

import os
import re
import shutil
import time

from model import files, reads, writes
from model.bucket import FOREVER, USERS, Bucket, Deletion
from model.world import accepted, ttl_text

# In the error of a job that cannot reach the rows of a view.
VIEW_REMEDY = re.compile(r"carillon (delete --bucket \S+ --from \d+ --to \d+)")


def await_jobs(world):
    """Returns all jobs by their names when none runs. A repeated request starts a second job,
    which would also delete later events."""
    jobs = []

    def find_running():
        jobs[:] = world.call("GET", "/v1/jobs")["jobs"]
        for job in jobs:  # with n_val 2, a rewritten chunk needs both replicas
            if job["state"] == "running" and job.get("error") and world.call(
                    "GET", f"/v1/buckets/{job['bucket']}")["n_val"] < 3:
                world.heal()
        return [job for job in jobs if job["state"] == "running"]

    world.await_none(find_running)
    if failed := [job for job in jobs
                  if job["state"] != "done" and not VIEW_REMEDY.search(job.get("error", ""))]:
        raise AssertionError(f"a job has failed: {failed}")
    return {job["name"]: job for job in jobs}


def delete_by_http(world, bucket, request):
    """Returns the warnings. A job that is not stored yet ends with its node."""
    def attempt():
        answer = accepted(world.any_node().request(
            "POST", f"/v1/buckets/{bucket.name}/delete", request))
        return answer if answer["job"]["name"] in await_jobs(world) else attempt()

    return "\n".join(world.insist(attempt)["warnings"])


def flags_of(request):
    return [word for name, value in request.items() for word in (f"--{name}", value)]


def delete_by_command(world, bucket, request):
    """Returns all that it has printed, also if a view has failed the job."""
    return "".join(world.insist(lambda: world.try_command(
        "delete", "--bucket", bucket.name, *flags_of(request), "--yes", tolerated=VIEW_REMEDY)))


def clear_view(world, bucket, deletion, errors, remedies):
    """Removes the days of the view that the `errors` name. `remedies`: those that have run."""
    named = {VIEW_REMEDY.search(error)[1] for error in errors}
    if named & remedies or not bucket.view_may_refuse(deletion, world.now()):
        raise AssertionError(f"a job has failed, after the remedies {remedies}: {errors}")
    for remedy in named:
        world.command(*remedy.split(), "--yes")
        world.counts["remedies for a view"] += 1
    remedies.update(named)


def delete(world, bucket, deletion):
    """A deletion fails if it cannot reach a view's rows. The admin then follows its advice."""
    writes.drain_collector(world)
    began = world.now()
    request = {"from": deletion.first, "to": deletion.limit, **deletion.filters}
    send, remedies = delete_by_http if world.chance.random() < 0.7 else delete_by_command, set()
    while True:
        with reads.meanwhile(world, bucket):
            deletion.warnings += send(world, bucket, request) + "\n"
            jobs = [job for name, job in await_jobs(world).items() if name not in world.deletions]
        world.deletions.update((job["name"], deletion) for job in jobs)
        if not (errors := [job["error"] for job in jobs if job["state"] != "done"]):
            break
        clear_view(world, bucket, deletion, errors, remedies)
    deletion.ended = world.now()
    bucket.delete(deletion, began)


def of_user(world, first=0, bucket=None):
    """A deletion of all events of a user, who is likely to have some."""
    events = [event for event in (bucket or world.events).events.values() if not event.deletions]
    user = world.chance.choice([event.user for event in events[-100:]] or USERS)
    return Deletion(first, int(world.now()) + 600, {"where": f"u = '{user}'"},
                    lambda event: event.user == user)


def delete_user(world):
    deletion = of_user(world)
    delete(world, world.events, deletion)
    if "alert" in world.plan["followers"] and not world.plan["upgrades"]:
        user = deletion.filters["where"].split("'")[1]
        history = ("read", "--bucket", "alert_history", "--from", 0, "--to", "now+1m")
        for words in (("alert", "show", "users"), history):
            shown = world.insist(lambda words=words: world.try_command(
                *words, tolerated=re.compile("NOT_FOUND|no bucket|not found")))
            if user in shown[0]:
                raise AssertionError(f"{user} is deleted, and still in `{' '.join(words[:3])}`")
        world.counts["alerts searched"] += 1


def delete_beside_lost_export(world):
    """The disk of a running export goes away, and leaves its empty mount point."""
    table = world.copies.get("table")
    if table is None or not table.read():
        return delete_user(world)
    path = world.path(table.name)
    os.rename(path, f"{path}.away")
    os.mkdir(path)
    service = world.services.pop(table.name)  # it may exit
    delete_user(world)
    service.kill()
    if files.contents(path, "*.parquet"):
        raise AssertionError("the export has written below the mount point")
    shutil.rmtree(path)
    os.rename(f"{path}.away", path)
    service.restart()
    world.services[table.name] = service
    table.check()
    world.counts["exports without their disk"] += 1


def delete_where(world, bucket="events"):
    bucket, deletion = world.buckets[bucket], of_user(world)
    if world.chance.random() < 0.4:
        deletion.first, deletion.limit = reads.some_range(world, bucket)
    if world.chance.random() < 0.25:
        deletion.filters = {"where": "event LIKE '%timeout%' AND n.m < 3"}
        deletion.fits = lambda event: event.word == "timeout" and event.k % 5 < 3
    delete(world, bucket, deletion)


def delete_range(world, bucket="events"):
    bucket, type_ = world.buckets[bucket], world.chance.choice(["A", "B", None])
    filters = {"type": type_} if type_ else {}
    delete(world, bucket, Deletion(*reads.some_range(world, bucket), filters,
                                   lambda event: type_ in (None, event.type)))


def next_second(world):
    time.sleep(1.05 - world.now() % 1)
    return int(world.now())


def undo_deletion(world):
    """Deletes, and restores the backup as it was before."""
    bucket, backup = world.events, world.copies["backup"]
    writes.drain_collector(world)
    backup.check()
    deletion = of_user(world, int(max(world.origin, world.now() - bucket.ttl + 900)))
    if not backup.had or deletion.first > world.now():
        return
    saved = set(backup.had)
    undeleted = {bucket.events[k] for k in saved if not bucket.events[k].deletions}
    moment = next_second(world)
    next_second(world)
    delete(world, bucket, deletion)
    if world.chance.random() < 0.5:
        backup.check()
    writes.restore_in_place(world, deletion.first, "--as-of", moment, saved=saved,
                            undeleted=undeleted)


def erase(world):
    """The steps of "Erase a person's data". They leave nothing in the files, whatever its age."""
    deletion = of_user(world)
    delete(world, world.events, deletion)
    world.settle()
    copies = [world.copies[name] for name in ("backup", "export", "table") if name in world.copies]
    for copy in copies:
        copy.check()
    copies = [copy for copy in copies if copy.had]
    if copies:
        world.command("erase", *(world.path(copy.name) for copy in copies), "--bucket", "events",
                      *flags_of(deletion.filters), "--yes")
    for copy in copies:
        copy.erased.update(k for k in copy.had if deletion.matches(world.events.events[k]))
        copy.check()


def prune(world):
    if world.copies["backup"].had:
        world.command("backup", "prune", world.path("backup"), "--keep-deleted", "1s")


def recreate_bucket(world, ttl):
    world.command("bucket", "remove", "side", "--yes")
    world.command("bucket", "create", "side", "--ttl", ttl_text(ttl), "--yes", "--if-not-exists")
    world.buckets["side"] = Bucket("side", ttl or FOREVER, world.origin)
    world.await_ttl("side", ttl or FOREVER)


STEPS = [delete_user, delete_where, delete_range, undo_deletion, erase, prune, recreate_bucket,
         delete_beside_lost_export]
