"""Fills a new cluster, and prints a request for each paged call whose answer then has several pages."""

from __future__ import annotations

import concurrent.futures
import hashlib
import json
import pathlib
import sys
import tempfile
import time
from typing import Any

import operator_client

FILES, BUCKET_URL, PROVIDER_URL, PROVIDER_CA = sys.argv[1:]
NAMES = ["ann", "bob", "cyd", "dee", "eve"]
USERS = ["/user/few/" + name for name in NAMES]
PROJECTS = ["/project/lab/" + name for name in NAMES]
ADMIN, LAB, BANK, REVENUE, CORES = "/user/admin", "/project/lab", "/account/bank", "/account/revenue", "/resource/cores"
NOW = time.time_ns()

cluster = operator_client.connect()
call = cluster.call
requests: dict[str, dict[str, Any]] = {}


def in_twos(*calls: str, **request: object) -> None:
    for name in calls:
        requests[name] = dict(request, limit=2)


def create(paths: list[str]) -> None:
    call("acl/change", changes=[{"create": {"path": path, "parents": True}} for path in paths])


def fill_people() -> None:
    create(USERS + ["/user/operator"] + ["/data/" + name for name in NAMES])
    call("project/create", path=LAB, manager=ADMIN, members=USERS)
    for name in NAMES:
        create(["/user/former-" + name])
        call("people/erase", id=call("people/preview-erasure", user="/user/former-" + name)["subject"]["id"])
        call("project/create", path=LAB + "/" + name, manager=ADMIN, members=USERS)
    in_twos("acl/list", "acl/export", path="/user/few")
    in_twos("acl/who-can", "history/who-can", operation="View", path=LAB, under="/user/few")
    in_twos("acl/what-can", principal=ADMIN, operation="View", under="/user/few")
    removal = {"changes": [{"remove": {"path": "/data/" + name}} for name in NAMES]}
    in_twos("acl/simulate", change=removal, principals_under=ADMIN, paths_under="/data", operations=["View"])
    call("permission/grant", path="/data/" + NAMES[0], operations=["Share"], to=USERS)
    in_twos("permission/list", path="/data")
    for user in USERS:
        call("identity/create-access-key", principal=user, expires_unix_nanos=NOW + 10**15)
    in_twos("identity/expiring-access-keys")
    in_twos("identity/principals", "people/search", under="/user/few")
    in_twos("project/members", "history/members", project=LAB)
    requests["history/review"] = {"path": PROJECTS[0], "limit": 4}
    in_twos("project/projects", under=LAB)
    requests["project/list-reviews"] = {"limit": 200}  # it has no filter, and there will be over 500 projects
    in_twos("people/erasures")
    requests["people/export"] = {"user": USERS[0]}
    requests["people/preview-erasure"] = {"user": USERS[1]}


def fill_ledger() -> None:
    call("ledger/create-asset", code="USD", scale=2)
    for path in BANK, REVENUE, "/account/few/bank":
        call("ledger/open-account", path=path, asset="USD", overdraft="unlimited", hold_overdraft=True)
    for name in NAMES:
        payment = {"debit": "/account/few/bank", "credit": "/account/few/" + name, "amount": "1"}
        cheque = {"id": "cheque-" + name, "account": payment["debit"], "recipient": ADMIN, "resource": "tea", "ceiling": "1"}
        call("ledger/open-account", path=payment["credit"], asset="USD")
        call("ledger/op", steps=[{"transfer": dict(payment, id=name)}, {"hold": dict(payment, id="h-" + name)}, {"write_cheque": cheque}])
        call("allocation/grant", project=LAB, amount="100", source=BANK, renews="none", end_unix_nanos=NOW + 10**16)
    in_twos("ledger/accounts", "ledger/journal", "ledger/holds", "ledger/documents", under="/account/few")
    in_twos("feed/changes", cursor="oldest", kinds=["journal"], under="/account/few")
    in_twos("ledger/statement", path="/account/few/bank")
    in_twos("ledger/audit", account="/account/few/bank")
    in_twos("allocation/list", project=LAB)


def fill_claims() -> None:
    for name in NAMES:
        resource = "/resource/few/" + name
        call("claim/put-resource", path=resource)
        call("claim/set-limit", project=LAB, resource=resource, total="10")
        call("claim/place", project=LAB, ids=[name], items=[{"resource": resource, "amount": 1}])
    in_twos("claim/resources", under="/resource/few")
    in_twos("claim/fitting", under="/resource/few", project=LAB)
    in_twos("claim/limits", "claim/claims", project=LAB)


def fill_jobs_and_requests() -> None:
    call("notify/put-webhook", name="hook", url=BUCKET_URL + "/")  # which refuses, so the messages stay
    for name in NAMES:
        call("job/create-queue", path="/queue/" + name)
        cluster.submit("/queue/ann", "true")
        call("job/join", queues=["/queue/ann"], host=name, size={"core_thousandths": 1000}, lease_seconds=3600)
        command = {"@type": "type.googleapis.com/acquired.v1.CreateProjectRequest", "path": "/project/" + name, "manager": ADMIN}
        call("request/make", command=command, reason="research")
    in_twos("job/list", "job/workers", queue="/queue/ann")
    in_twos("job/queues")
    in_twos("request/requests", mine=True)
    in_twos("notify/messages", name="hook")


def record(id: str, project: str, plan: str = "basic") -> dict[str, Any]:
    return {
        "source": "slurm/hpc", "id": id, "project": project, "resource": CORES, "plan": plan, "instance": id, "consumer": "ann",
        "end_unix_nanos": NOW, "measures": [{"name": "cores", "quantity": "1"}],
    }


def fill_usage() -> None:
    call("claim/put-resource", path=CORES)
    for plan, function, price in ("basic", "sum", "0.01"), ("running", "gauge", "0"), ("peak", "max", "0"):
        metric = {"name": "cores", "function": function, "prices": [{"asset": "USD", "amount": price}]}
        call("usage/put-plan", plan={"resource": CORES, "name": plan, "without_price": "free", "revenue": [REVENUE], "metrics": [metric]})
    for number, project in enumerate(PROJECTS, 1):
        records = [record(str(number), project), record("1%d" % number, LAB, "running"), record("2%d" % number, LAB, "missing")]
        call("usage/submit", records=records, label={"name": "import-%d" % number, "file": "jobs.csv"})
    call("project/create", path="/project/many", manager=ADMIN)
    many = ["/project/many/p%d" % number for number in range(510)]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda project: call("project/create", path=project, manager=ADMIN, quiet=True), many))
    labels = dict.fromkeys(("instance", "space", "region"), "x" * 255)  # so that ann's records fill a page of her export
    for first in 1000, 2000, 3000:
        call("usage/submit", records=[dict(record(str(number), project), **labels) for number, project in enumerate(many, first)])
    in_twos("usage/plans", "usage/failed", "usage/imports", resource=CORES)
    in_twos("usage/running", "usage/bills", "usage/records", "usage/slurm-jobs", project=LAB)
    in_twos("usage/report", project=LAB, by=["project"])
    requests["usage/recharges"] = {"project": "/project/many", "month_unix_nanos": NOW}
    requests["usage/statement"] = dict(requests["usage/recharges"], paged=True)


def fill_scheduler() -> None:
    for name, user, project in zip(NAMES, USERS, PROJECTS):
        call("allocation/grant", project=project, amount="100", source=BANK, end_unix_nanos=NOW + 10**16)
        call("usage/set-member-cap", project=LAB, member=user, amount="10", asset="USD")
        call("usage/bind-account", project=project, account=name, cluster="hpc")
        call("identity/set-unix-name", principal=user, name=name)
    metered = {"resource": CORES, "plan": "basic", "measure": "cores", "cluster": "hpc"}
    call("usage/allow", connector="one", sizes=[{"project": project, "want": 1} for project in PROJECTS], **metered)
    saved = [{"account": name, "settings": [{"name": "MaxJobs", "value": "5"}]} for name in NAMES]
    call("usage/save-associations", resource=CORES, connector="one", associations=saved)
    in_twos("usage/member-caps", "usage/allowances", project=LAB)
    in_twos("usage/saved-associations", resource=CORES)
    in_twos("usage/unix-names", resource=CORES, directory="/user/few")
    requests["usage/scheduler-accounts"] = {"cluster": "hpc", "limit": 4}
    requests["usage/roster"] = dict(metered, limit=200)


def upload(path: str, text: str) -> None:
    with tempfile.NamedTemporaryFile("w") as file:
        print(text, file=file, flush=True)
        cluster.upload(file.name, path)


def begin_uploads(paths: list[str]) -> list[str]:
    uploads = [{"path": path, "size": 1, "sha256": hashlib.sha256(b"x").hexdigest()} for path in paths]
    return [begun["id"] for begun in call("drive/begin", uploads=uploads)["uploads"]]


def fill_sales() -> None:
    key = call("identity/create-access-key", principal=USERS[0])
    authorization = "Bearer %s:%s" % (key["id"], key["secret"])
    for project in PROJECTS:
        call("usage/reserve", authorization=authorization, resource=CORES, project=project, at_most=[{"name": "cores", "quantity": "1"}])
    in_twos("usage/sales", resource=CORES)


def fill_drives() -> None:
    for store in "main", "spare":
        call("bucket/put-store", store={"name": store, "folder": True})
    drive = "/drive/lab/of-ann"
    for name in NAMES:
        call("drive/create", path="/drive/lab/of-" + name, tier="main")
        upload(drive + "/notes", name)
        upload("%s/%s & co+ü" % (drive, name), name)
        call("drive/op", steps=[{"mkdir": drive + "/old"}, {"remove": drive + "/old"}])
        call("drive/share", path=drive + "/notes", permissions=["Read"], link=True)
        begin_uploads([drive + "/" + name])
    in_twos("drive/drives", path="/drive/lab")
    in_twos("drive/list", "drive/uploads", "drive/trash", "drive/shares", path=drive)
    in_twos("drive/versions", path=drive + "/notes")


def fill_large_drive() -> None:
    """These calls have pages of a fixed size. The writes among them find nothing to change, so they can be repeated."""
    drive = "/drive/lab/of-bob"
    for batch in range(21):
        original = "%s/originals/%d" % (drive, batch)
        paths = ["%s/%d-%d" % (drive, batch, number) for number in range(500)]
        call("drive/abandon", ids=begin_uploads(paths))
        if batch < 5:
            upload(original, original)
            call("drive/op", steps=[{"copy": {"from": original, "to": path}} for path in paths])
    requests["drive/copies"] = {"path": drive + "/originals"}
    requests["drive/prune"] = {"path": drive, "keep": 5}
    requests["drive/retier"] = {"path": drive, "tier": "main"}
    requests["drive/garbage"] = {"store": "main"}
    requests["drive/free-garbage"] = requests["bucket/scrub"] = {"store": "spare"}
    requests["drive/drain-store"] = {"store": "spare", "to": "main"}
    strays = pathlib.Path(FILES, "spare", "o", "0" * 9)
    strays.mkdir(parents=True)
    for number in range(1, 250):
        (strays / ("%07x" % number)).touch()


def fill_datasets() -> None:
    call("bucket/put-store", store={"name": "s3", "endpoint": BUCKET_URL, "access_key_id": "test"}, secret_access_key="test")
    for name in NAMES:
        create(["/data/sets/" + name])
        call("bucket/place", path="/data/sets/" + name, store="s3", bucket="sky", prefix=name + "/")
        call("bucket/sign-objects", path="/data/sets/ann", names=[name], lifetime_seconds=3600)
    in_twos("bucket/placements")
    in_twos("bucket/objects", "bucket/lent", path="/data/sets/ann")


def fill_source() -> None:
    users = ["/user/campus/u%d" % number for number in range(1020)]
    halves = users[:510], users[510:]
    for half in halves:
        create(half)
    source = {"name": "campus", "kind": "openid", "url": PROVIDER_URL, "ca": PROVIDER_CA, "into": "/user/campus", "client": "acquired"}
    call("source/put", source=source)
    for half in halves:
        call("source/link", name="campus", accounts=[{"principal": user, "account": user} for user in half])
    requests["source/links"] = {"name": "campus", "limit": 400}
    requests["source/move-links"] = {"name": "campus", "from": PROVIDER_URL + "/old", "to": PROVIDER_URL}


fill_people()
fill_ledger()
fill_claims()
fill_usage()
fill_scheduler()
fill_sales()
fill_drives()
fill_large_drive()
fill_datasets()
fill_source()
fill_jobs_and_requests()
json.dump(requests, sys.stdout)
