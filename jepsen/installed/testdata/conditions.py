"""Fails if a condition in the Ansible files below a directory may not be a boolean, which ansible-core 2.19 refuses."""

import pathlib
import sys

import jinja2
import yaml
from jinja2 import nodes

KEYWORDS = {"when", "until", "changed_when", "failed_when", "that"}


def conditions(value):
    if isinstance(value, list):
        for item in value:
            yield from conditions(item)
    if isinstance(value, dict):
        for key, item in value.items():
            if key not in KEYWORDS:
                yield from conditions(item)
            elif isinstance(item, list):
                yield from item
            else:
                yield item


def is_boolean(node):
    # "and" and "or" return one of their operands.
    if isinstance(node, (nodes.And, nodes.Or)):
        return is_boolean(node.left) and is_boolean(node.right)
    if isinstance(node, nodes.Filter):
        return node.name == "bool"
    if isinstance(node, nodes.Const):
        return isinstance(node.value, bool)
    return isinstance(node, (nodes.Compare, nodes.Not, nodes.Test))


def main():
    count = 0
    problems = []
    for path in sorted(pathlib.Path(sys.argv[1]).rglob("*.yaml")):
        for condition in conditions(yaml.safe_load(path.read_text())):
            count += 1
            template = jinja2.Environment().parse("{{ %s }}" % condition)
            if not is_boolean(template.body[0].nodes[0]):
                problems.append(f"{path}: use a comparison, a test or the filter bool in: {condition}")
    if count == 0:
        problems.append(f"{sys.argv[1]} has no conditions")
    if problems:
        sys.exit("\n".join(problems))


main()
