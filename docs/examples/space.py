#!/usr/bin/env python3
"""Turns "acquired project export" into LDAP groups, file system quotas and usage records.

Copy this example, and edit the settings below. See docs/connect/project-space.md.
"""
from __future__ import annotations

import argparse
import base64
import collections
import datetime
import fcntl
import json
import os
import re
import shlex
import subprocess
import sys
from typing import Any, Iterator, NamedTuple, TextIO

RESOURCE = "/resource/space"
PLAN = "space"
BASE = "dc=example,dc=org"  # searched for names and GIDs that are in use
GROUPS = "ou=groups," + BASE  # where groups are created
BIND = ["-x", "-ZZ", "-D", "cn=admin," + BASE, "-y", "ldap.password"]  # -ZZ requires StartTLS: remove it for ldaps://
PREFIX = "p-"
GIDS = range(70000, 100000)
MAX_NAME = 32
MIN_QUOTA_KIB = 2048  # to a file system 0 means unlimited, and Lustre warns of 1 MiB or less

# A group's description ties it to its project. No group without this mark is ever changed.
MARK = "acquired project "


class Group(NamedTuple):
    dn: str
    name: str
    gid: int
    members: set[str]


def run(*command: str, stdin: str | None = None) -> str:
    """Returns the output of a command, or exits if it fails."""
    result = subprocess.run(command, input=stdin, stdout=subprocess.PIPE, text=True)
    if result.returncode != 0:
        sys.exit(f"space.py: {command[0]} failed with status {result.returncode}")
    return result.stdout


def read_projects() -> dict[str, Any]:
    """Returns all projects, keyed by the description of their groups."""
    export = json.loads(run("acquired", "project", "export", "--resource", RESOURCE, "-o", "json"))
    return {f"{MARK}{project['id']} {project['path']}": project for project in export["projects"]}


def search(base: str, query: str, *attributes: str) -> Iterator[dict[str, list[str]]]:
    """Yields the values of each attribute, for each LDAP entry that matches."""
    ldif = run("ldapsearch", *BIND, "-LLL", "-o", "ldif-wrap=no", "-E", "pr=500/noprompt", "-b", base, query, *attributes)
    for block in ldif.split("\n\n"):
        entry = collections.defaultdict(list)
        for line in block.splitlines():
            attribute, _, value = line.partition(": ")
            if attribute.endswith(":"):  # LDIF encodes values that are not plain ASCII
                value = base64.b64decode(value).decode()
            entry[attribute.rstrip(":")].append(value)
        if "dn" in entry:
            yield entry


def read_groups() -> dict[str, Group]:
    """Returns the groups of projects, keyed by description."""
    groups: dict[str, Group] = {}
    # Users can often edit the description of their own entry, so a mark counts only on a group in GROUPS.
    for entry in search(GROUPS, "(objectClass=posixGroup)", "cn", "gidNumber", "description", "memberUid"):
        marks = [description for description in entry["description"] if description.startswith(MARK)]
        if not marks:
            continue
        group = Group(entry["dn"][0], entry["cn"][0], int(entry["gidNumber"][0]), set(entry["memberUid"]))
        if len(marks) > 1:
            sys.exit(f"space.py: {group.name} has the descriptions of {len(marks)} projects: keep only one")
        if marks[0] in groups:
            sys.exit(f"space.py: two groups have the description '{marks[0]}': remove it from one")
        groups[marks[0]] = group
    return groups


def read_names_and_gids() -> tuple[set[str], set[int]]:
    """Returns the names and GIDs that a new group cannot have."""
    entries = list(search(BASE, f"(|(gidNumber=*)(cn={PREFIX}*))", "cn", "gidNumber"))
    names = {name.lower() for entry in entries for name in entry["cn"]}
    gids = {int(gid) for entry in entries for gid in entry["gidNumber"]}
    return names, gids


def new_group(path: str, names: set[str], gids: set[int]) -> Group:
    """Picks a name and a GID, and adds them to those in use."""
    # Gaps stay unused, because files may still carry the GID of a deleted group.
    first = max((gid + 1 for gid in gids if gid in GIDS), default=GIDS.start)
    wanted = PREFIX + re.sub(r"[^a-z0-9_]", "-", path[len("/project/"):].lower())
    for gid in range(first, GIDS.stop):
        suffix = f"-{gid}"
        for name in (wanted, wanted[:MAX_NAME - len(suffix)] + suffix):
            if len(name) <= MAX_NAME and name not in names:
                names.add(name)
                gids.add(gid)
                return Group(f"cn={name},{GROUPS}", name, gid, set())
    sys.exit(f"space.py: no GID from {GIDS.start} to {GIDS.stop - 1} is left for {path}")


def sync_groups(args: argparse.Namespace) -> None:
    projects = read_projects()
    groups = read_groups()
    names, gids = read_names_and_gids()
    changes = []
    removed = 0
    for description, group in groups.items():
        members = set(projects[description]["unix_names"]) if description in projects else set()
        if members != group.members:
            removed += len(group.members - members)
            changes.append((group, members, ["changetype: modify", "replace: memberUid"]))
    total = sum(len(group.members) for group in groups.values())
    if 2 * removed > total and not args.force:
        sys.exit(f"space.py: this would remove {removed} of {total} memberships: check the context, or add --force")
    for description, project in projects.items():
        if description not in groups:
            group = new_group(project["path"], names, gids)
            lines = ["changetype: add", "objectClass: posixGroup", f"cn: {group.name}", f"gidNumber: {group.gid}",
                     f"description: {description}"]
            changes.append((group, set(project["unix_names"]), lines))
    for group, members, lines in changes:
        dn = base64.b64encode(group.dn.encode()).decode()
        ldif = [f"dn:: {dn}", *lines, *(f"memberUid: {name}" for name in sorted(members))]
        if not args.dry_run:
            run("ldapmodify", *BIND, stdin="\n".join(ldif) + "\n")
        print(f"{group.name} ({group.gid}): {len(members - group.members)} added, {len(group.members - members)} removed")
        if args.dry_run:
            for name in sorted(members ^ group.members):
                print("  add" if name in members else "  remove", name)


def quota_command(kind: str, where: str, group: Group, limit: str) -> list[str]:
    kib = 0 if limit == "unlimited" else max(int(limit) // 1024, MIN_QUOTA_KIB)
    if kind == "lustre":
        return ["lfs", "setquota", "-p", str(group.gid), "-B", f"{kib}k", where]
    if kind == "gpfs":
        return ["mmsetquota", f"{where}:{group.name}", "--block", f"{kib}K:{kib}K"]
    return ["zfs", "set", f"quota={kib}K" if kib else "quota=none", f"{where}/{group.name}"]


def print_quotas(args: argparse.Namespace) -> None:
    groups = read_groups()
    without_group = []
    for description, project in read_projects().items():
        for quota in project["quotas"]:
            if quota["resource"] != RESOURCE:
                continue
            if not quota["effective_bytes"]:
                sys.exit(f"space.py: {RESOURCE} needs a unit such as GiB")
            if description not in groups:
                without_group.append(project["path"])
                continue
            command = quota_command(args.kind, args.where, groups[description], quota["effective_bytes"])
            print(shlex.join(command))
    if without_group:
        sys.exit(f"space.py: no group yet for {' '.join(without_group)}: run 'space.py groups'")


def read_sizes(file: TextIO) -> dict[str, int]:
    """Returns the bytes of each group name or GID in a file."""
    sizes: dict[str, int] = {}
    for number, line in enumerate(file, 1):
        match = re.fullmatch(r"(?:\S*/)?(\S+)\s+([0-9]+)\s*\n", line)
        if not match or match[1] in sizes:
            sys.exit(f"space.py: {file.name}, line {number}: expected a new group name or GID, a number of bytes and a newline")
        sizes[match[1]] = int(match[2])
    if not sizes:
        sys.exit(f"space.py: {file.name} is empty")
    return sizes


def is_billed(path: str, instance: str, second: int) -> bool:
    """Reports whether the latest size of an instance is above 0, and from before a Unix time."""
    time = datetime.datetime.fromtimestamp(second, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
    # One list for all projects would require Read on the resource.
    running = json.loads(run("acquired", "usage", "running", path, "--resource", RESOURCE, "--limit", "0", "-o", "json"))
    return any(one["resource"] == RESOURCE and one["instance"] == instance and one["since"] < time for one in running["instances"])


def submit_sizes(args: argparse.Namespace) -> None:
    sizes = read_sizes(args.file)
    measured = int(os.fstat(args.file.fileno()).st_mtime)
    projects = read_projects()
    groups = read_groups()
    records = []
    missing = []
    for description, group in groups.items():
        if description not in projects:
            continue
        path = projects[description]["path"]
        instance = "project-" + projects[description]["id"]  # stays the same if the group is renamed or replaced
        size = sizes.pop(group.name if group.name in sizes else str(group.gid), None)
        if size is None and is_billed(path, instance, measured):
            missing.append(group.name)
            size = 0
        if size is not None:
            records.append({"source": "space.py", "id": f"{instance}@{measured}", "project": path, "resource": RESOURCE,
                            "plan": PLAN, "instance": instance, "end": measured, "measures": {"bytes": size}})
    if 2 * len(missing) > len(records) and not args.force:
        sys.exit(f"space.py: {args.file.name} lacks {len(missing)} of {len(records)} filesets: check it, or add --force")
    for name in missing:
        print(f"space.py: {name} is no longer listed, so its size is now 0", file=sys.stderr)
    status = 0
    if records:
        lines = "".join(json.dumps(record) + "\n" for record in records)
        status = subprocess.run(["acquired", "usage", "submit", "-"], input=lines, text=True).returncode
    if sizes:
        sys.exit(f"space.py: not billed, because no project has them: {' '.join(sizes)}")
    sys.exit(status)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    steps = parser.add_subparsers(required=True, metavar="STEP")
    groups = steps.add_parser("groups", help="create and update the LDAP groups")
    groups.add_argument("--dry-run", action="store_true", help="only print the changes")
    groups.add_argument("--force", action="store_true", help="allow removing over half of all memberships")
    groups.set_defaults(step=sync_groups)
    quotas = steps.add_parser("quotas", help="print the commands that set the quotas")
    quotas.add_argument("kind", choices=["lustre", "gpfs", "zfs"])
    quotas.add_argument("where", help="the mount point, device or parent dataset")
    quotas.set_defaults(step=print_quotas)
    sizes = steps.add_parser("sizes", help="report sizes, as of the file's modification time")
    sizes.add_argument("file", type=argparse.FileType())
    sizes.add_argument("--force", action="store_true", help="allow over half of all filesets to disappear")
    sizes.set_defaults(step=submit_sizes)
    args = parser.parse_args()
    # Two runs at once could give the same GID to different projects.
    with open(__file__) as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        args.step(args)


if __name__ == "__main__":
    main()
