#!/usr/bin/env python3
"""Turns "acquired project export" into LDAP groups, file system quotas and usage records.

Copy this example, and edit the settings below. See docs/connect/project-space.md.
"""
import argparse
import collections
import datetime
import fcntl
import json
import os
import re
import shlex
import subprocess
import sys

RESOURCE = "/resource/space"
PLAN = "space"
BASE = "dc=example,dc=org"  # searched for names and GIDs that are in use
GROUPS = "ou=groups," + BASE  # where groups are created
BIND = ["-x", "-D", "cn=admin," + BASE, "-y", "ldap.password"]
PREFIX = "p-"
GIDS = range(70000, 100000)
MAX_NAME = 32

# A group's description ties it to its project. No group without this mark is ever changed.
MARK = "acquired project "

Group = collections.namedtuple("Group", "dn name gid members")


def run(*command, stdin=None):
    """Returns the output of a command, or exits if it fails."""
    result = subprocess.run(command, input=stdin, stdout=subprocess.PIPE, text=True)
    if result.returncode != 0:
        sys.exit(f"space.py: {command[0]} failed with status {result.returncode}")
    return result.stdout


def read_projects():
    """Returns all projects, keyed by the description of their groups."""
    export = json.loads(run("acquired", "project", "export", "--resource", RESOURCE, "-o", "json"))
    return {f"{MARK}{project['id']} {project['path']}": project for project in export["projects"]}


def read_directory():
    """Returns our groups, keyed by description, and all names and GIDs that are in use."""
    ldif = run("ldapsearch", *BIND, "-LLL", "-o", "ldif-wrap=no", "-E", "pr=500/noprompt", "-b", BASE,
               f"(|(gidNumber=*)(cn={PREFIX}*))", "cn", "gidNumber", "description", "memberUid")
    groups, names, gids = {}, set(), set()
    for block in ldif.split("\n\n"):
        entry = collections.defaultdict(list)
        for line in block.splitlines():
            attribute, _, value = line.partition(": ")
            entry[attribute].append(value)
        names.update(name.lower() for name in entry["cn"])
        gids.update(int(gid) for gid in entry["gidNumber"])
        # Users can often edit the description of their own entry, so a mark counts only in GROUPS.
        if not any(dn.lower().endswith("," + GROUPS.lower()) for dn in entry["dn"]):
            continue
        for description in entry["description"]:
            if description in groups:
                sys.exit(f"space.py: two groups have the description '{description}': remove it from one")
            if description.startswith(MARK):
                groups[description] = Group(entry["dn"][0], entry["cn"][0], int(entry["gidNumber"][0]), set(entry["memberUid"]))
    return groups, names, gids


def new_group(path, names, gids):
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


def sync_groups(args):
    projects = read_projects()
    groups, names, gids = read_directory()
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
            lines = ["changetype: add", "objectClass: posixGroup", f"cn: {group.name}", f"gidNumber: {group.gid}", f"description: {description}"]
            changes.append((group, set(project["unix_names"]), lines))
    for group, members, lines in changes:
        ldif = [f"dn: {group.dn}", *lines, *(f"memberUid: {name}" for name in sorted(members))]
        if not args.dry_run:
            run("ldapmodify", *BIND, stdin="\n".join(ldif) + "\n")
        print(f"{group.name} ({group.gid}): {len(members - group.members)} added, {len(group.members - members)} removed")


def quota_command(kind, where, group, limit):
    # To a file system 0 means unlimited, so the smallest quota is 1 MiB.
    kib = 0 if limit == "unlimited" else max(int(limit) // 1024, 1024)
    if kind == "lustre":
        return ["lfs", "setquota", "-p", str(group.gid), "-B", f"{kib}k", where]
    if kind == "gpfs":
        return ["mmsetquota", f"{where}:{group.name}", "--block", f"{kib}K:{kib}K"]
    return ["zfs", "set", f"quota={kib}K" if kib else "quota=none", f"{where}/{group.name}"]


def print_quotas(args):
    groups, _, _ = read_directory()
    commands = []
    for description, project in read_projects().items():
        for quota in project["quotas"]:
            if quota["resource"] != RESOURCE:
                continue
            if not quota["effective_bytes"]:
                sys.exit(f"space.py: {RESOURCE} needs a unit such as GiB")
            if description not in groups:
                sys.exit(f"space.py: {project['path']} has no group yet: run 'space.py groups'")
            commands.append(quota_command(args.kind, args.where, groups[description], quota["effective_bytes"]))
    for command in commands:
        print(shlex.join(command))


def read_sizes(file):
    """Returns the bytes of each group name or GID in a file."""
    sizes = {}
    for number, line in enumerate(file, 1):
        match = re.fullmatch(r"(?:\S*/)?(\S+)\s+([0-9]+)\s*\n", line)
        if not match or match[1] in sizes:
            sys.exit(f"space.py: {file.name}, line {number}: expected a new group name or GID, a number of bytes and a newline")
        sizes[match[1]] = int(match[2])
    if not sizes:
        sys.exit(f"space.py: {file.name} is empty")
    return sizes


def running_before(second):
    """Returns the project and instance of each size above 0 that was reported before a Unix time."""
    time = datetime.datetime.fromtimestamp(second, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
    command = ["acquired", "usage", "running", "--resource", RESOURCE, "--limit", "0", "-o", "json"]
    result = subprocess.run(command, capture_output=True, text=True)
    # With Read on the projects but not on the resource, an empty list is a refusal.
    if '"kind":"denied"' in result.stderr:
        return set()
    if result.returncode != 0:
        sys.exit(result.stderr)
    running = json.loads(result.stdout)
    return {(one["project"], one["instance"]) for one in running["instances"] if one["resource"] == RESOURCE and one["since"] < time}


def submit_sizes(args):
    sizes = read_sizes(args.file)
    measured = int(os.fstat(args.file.fileno()).st_mtime)
    projects = read_projects()
    groups, _, _ = read_directory()
    running = running_before(measured)
    records = []
    missing = []
    for description, group in groups.items():
        if description not in projects:
            continue
        path = projects[description]["path"]
        instance = "project-" + projects[description]["id"]  # stays the same if the group is renamed or replaced
        size = sizes.pop(group.name if group.name in sizes else str(group.gid), None)
        if size is None and (path, instance) in running:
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


def main():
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
