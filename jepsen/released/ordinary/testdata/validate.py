"""Prints whether the JSON on standard input is valid or invalid, according to an OpenAPI description."""

import argparse
import json
import sys
from typing import Any

import jsonschema


def resolve(description: dict[str, Any], node: Any) -> Any:
    if "$ref" not in node:
        return node
    _, _, kind, name = node["$ref"].split("/")
    return description["components"][kind][name]


def schema_of(description: dict[str, Any], call: str, part: str) -> dict[str, Any]:
    operation = description["paths"][f"/v1/{call}"]["post"]
    responses = operation["responses"]
    body = operation["requestBody"] if part == "request" else responses.get(part, responses["default"])
    content, = resolve(description, body)["content"].values()
    return {**content["schema"], "components": description["components"]}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("description", type=argparse.FileType())
    parser.add_argument("call", help="such as ledger/transfer")
    parser.add_argument("part", help='"request", or the HTTP status of an answer')
    arguments = parser.parse_args()
    schema = schema_of(json.load(arguments.description), arguments.call, arguments.part)
    errors = list(jsonschema.Draft202012Validator(schema).iter_errors(json.load(sys.stdin)))
    for error in errors:
        print(error.message, file=sys.stderr)
    print("invalid" if errors else "valid")


if __name__ == "__main__":
    main()
