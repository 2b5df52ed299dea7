"""Verifies a copy of the audit log, as reference/audit-format.md describes it.

Usage: python3 verify_audit.py FILE...

The files have the output of `acquired audit -f` from line 1 on, oldest first.
"""
import ast
import calendar
import fileinput
import hashlib
import itertools
import json
import re
import sys
import time
from typing import Any

Json = dict[str, Any]
# The index and counter of a line or entry, a position in it, and the pseudonym.
Erased = set[tuple[int, int, int, str]]

WORD = r"[A-Za-z0-9._~@+\-\x80-\xff]"
TOKEN = re.compile(rf"(?<!{WORD})/account/[A-Za-z0-9._~@+/-]*|(/?)({WORD}+)".encode())
PERMANENT = re.compile(rb"transfer|debit|credit|amount|\d{1,5}|\d+\.\d+")
KINDS = ["transfer", "refund", "exchange", "payout", "hold", "capture", "divert", "release", "expire"]
TOTALS = ["debits_posted", "credits_posted", "debits_pending", "credits_pending"]
IN_JOURNAL = "see the entries in the journal"


def require(condition: bool, problem: str) -> None:
    if not condition:
        raise ValueError(problem)


def unique_fields(pairs: list[tuple[str, Any]]) -> Json:
    require(len(dict(pairs)) == len(pairs), "a field is repeated")
    return dict(pairs)


def sha256(data: bytes) -> bytes:
    return hashlib.sha256(data).digest()


def encode(*values: int | str | bytes | list[int]) -> bytes:
    out = bytearray()
    for value in values:
        if isinstance(value, int):
            while value >= 128:
                out.append(value & 127 | 128)
                value >>= 7
            out.append(value)
        elif isinstance(value, list):
            out += encode(len(value), *value)
        else:
            data = value.encode() if isinstance(value, str) else value
            out += encode(len(data)) + data
    return bytes(out)


def amount(digits: str) -> bytes:
    return encode(int(digits) % 2**64, int(digits) >> 64)


def nanoseconds(line: Json) -> int:
    seconds, _, fraction = line["time"].removesuffix("Z").partition(".")
    return calendar.timegm(time.strptime(seconds, "%Y-%m-%dT%H:%M:%S")) * 10**9 + int(fraction.ljust(9, "0"))


def digest(salt: bytes, value: bytes, owner: Json, position: int, erased: Erased) -> bytes:
    if len(salt) == 32:
        erased.add((owner["index"], owner["counter"], position, value.decode()))
        return salt
    require(len(salt) == 16, "a salt is malformed")
    return sha256(salt + value)


def entry_bytes(entry: Json, line: Json, erased: Erased) -> bytes:
    debit, credit = entry["debit"], entry["credit"]
    out = encode(entry["index"], entry["counter"], entry["id"], entry["part"], KINDS.index(entry["kind"]))
    out += encode(debit["index"], debit["counter"], credit["index"], credit["counter"])
    out += amount(entry["amount"]) + encode(2 * nanoseconds(line), 2 * entry["effective"])
    out += b"".join(amount(side[total]) for side in (debit, credit) for total in TOTALS)
    description = entry["description"].encode()
    if entry["salt"]:
        description = b"\xff" + digest(bytes.fromhex(entry["salt"]), description, entry, 0, erased)
    out += encode(entry["hold"], entry["document"], entry["of"], description)
    if "salts" in line["proof"]:
        out += encode(debit["path"], credit["path"], entry["asset"], entry["scale"])
    return out


def changes_of(line: Json) -> list[Json]:
    return [ids | change for change, ids in zip(line.get("changes", []), line["proof"]["changes"], strict=True)]


def field_texts(change: Json) -> list[str]:
    return [field[key] for field in change["fields"] for key in ("name", "before", "after")]


def masked(texts: list[str], line: Json, erased: Erased) -> bytes:
    seed, salts = bytes.fromhex(line["proof"]["salts"]["seed"]), line["proof"]["salts"]["words"]
    positions = itertools.count()

    def mask(token: re.Match[bytes]) -> bytes:
        slash, word = token.groups()
        if not word or not slash and PERMANENT.fullmatch(word):
            return token[0]
        position = next(positions)
        salt = sha256(seed + encode(position))[:16] if seed else bytes.fromhex(salts[position])
        return slash + b"\xff" + digest(salt, word, line, position, erased)

    return b"".join(TOKEN.sub(mask, text.encode()) + b"\xfe" for text in texts)


def line_bytes(line: Json, erased: Erased) -> bytes:
    proof, changes = line["proof"], changes_of(line)
    out = b"acquired audit line 2\n" + encode(bytes.fromhex(proof["previous"]), line["number"], line["index"], line["counter"])
    out += encode(nanoseconds(line), line.get("part", 0), line.get("principal_id", 0), line["entries"])
    out += encode(bytes.fromhex(line["entries_hash"]), line["command"], line["refusal"], line.get("credential", ""))
    out += encode(line.get("actor_ids", []), proof["account_ids"], len(line["actors"]), len(proof["accounts"]), len(changes))
    texts = [line["principal"], *line["actors"], line["request_id"], line["what"], proof["details"], line["message"], *proof["accounts"]]
    for change in changes:
        out += encode(change["kind"], change["action"], change["path_id"], change["audience"], len(change["fields"]))
        out += encode(len(change["related"]), *change["related_ids"])
        texts += [change["path"], change["name"], *field_texts(change), *change["related"]]
    erasure = proof.get("erasure", {"person_id": 0, "from": []})
    out += encode(erasure["person_id"], len(erasure["from"]))
    out += b"".join(encode(words["index"], words["counter"], words["positions"]) for words in erasure["from"])
    return out + masked(texts, line, erased)


def older_line_bytes(line: Json) -> bytes:
    proof, changes = line["proof"], changes_of(line)
    require("erasure" not in proof and "credential" not in line and "actor_ids" not in line, "an older line has newer fields")
    out = b"acquired audit line 1\n" + bytes.fromhex(proof["previous"])
    out += encode(line["index"], line["counter"], 2 * nanoseconds(line), line["principal"], len(line["actors"]), *line["actors"])
    out += encode(line["request_id"], line["command"], line["what"], line["refusal"], line["message"])
    out += encode(len(proof["accounts"]), *proof["accounts"], line["entries"], bytes.fromhex(line["entries_hash"]))
    out += encode("", proof["details"], line.get("principal_id", 0))
    if not (proof["account_ids"] or changes or line.get("part")):
        return out
    out += encode(proof["account_ids"], len(changes))
    for change in changes:
        out += encode(change["path"], change["path_id"], change["kind"], change["name"], change["action"], change["audience"])
        out += encode(len(change["fields"]), *field_texts(change), len(change["related"]))
        out += b"".join(encode(*pair) for pair in zip(change["related"], change["related_ids"], strict=True))
    return out + encode(line.get("part", 0))


def change_sentence(change: Json) -> str:
    words = [change["action"], change["kind"], change["name"]]
    if change["path"] != "/" or change["kind"] == "clause":
        words += ["of" if change["name"] else "", change["path"]]
    sentence, separator = " ".join(filter(None, words)), ": "
    for field in change["fields"]:
        both = f"{field['before'] or 'none'} -> {field['after'] or 'none'}"
        value = {"add": field["after"], "remove": field["before"]}.get(change["action"], both)
        sentence += f"{separator}{field['name']} {value}"
        separator = ", "
    return re.sub("[\x00-\x1f\x7f-\x9f\ufffd]", "?", sentence)


def entry_sentence(entry: Json) -> str:
    whole, fraction = divmod(int(entry["amount"]), 10 ** entry["scale"])
    sentence = f"{entry['id']}: debit {entry['debit']['path']}, credit {entry['credit']['path']}, amount {whole}"
    if entry["scale"]:
        sentence += "." + str(fraction).zfill(entry["scale"])
    if entry["effective"]:
        sentence += f", effective_unix_nanos {entry['effective']}"
    if entry["description"]:
        sentence += f", description {entry['description']}"
    return sentence


def unquote(text: str) -> str:
    return re.sub(r'"(\\.|[^"\\])*"', lambda quoted: str(ast.literal_eval(quoted[0])), text)


def check_derived_fields(line: Json) -> None:
    proof, changes = line["proof"], changes_of(line)
    shown, details, accounts = line["details"], proof["details"], proof["accounts"]
    if line["command"] == "ledger.transfer" and details.startswith(IN_JOURNAL) and shown != details:
        details = "; ".join(map(entry_sentence, proof["entries"])) + unquote(details.removeprefix(IN_JOURNAL))
        shown, details = unquote(shown), details.removeprefix("; ")
    require(shown == "; ".join(filter(None, [details, *map(change_sentence, changes)])), "the details were changed")
    if not accounts and not line["entries"]:
        accounts = [path for path, _ in itertools.groupby(change["path"] for change in changes)]
    require(line["accounts"] == accounts, "the accounts were changed")
    require(line["cursor"] == f"{line['index']}.{line['counter']}", "the cursor was changed")
    require(not any(key.endswith("_now") for key in line), "a present name was added")


def check_line(line: Json, erased: Erased) -> None:
    hashed = line_bytes(line, erased) if "salts" in line["proof"] else older_line_bytes(line)
    require(sha256(hashed).hex() == line["hash"], "the line does not match its hash")
    entries = b"".join(entry_bytes(entry, line, erased) for entry in line["proof"]["entries"])
    require(line["entries_hash"] == (sha256(entries).hex() if entries else ""), "the entries do not match their hash")
    check_derived_fields(line)


def main() -> None:
    numbers, head = {"": 0}, ""
    erased: Erased = set()
    recorded: Erased = set()
    for text in fileinput.input(encoding="utf-8"):
        line = json.loads(text, object_pairs_hook=unique_fields)
        check_line(line, erased)
        if line["hash"] in numbers:
            continue
        previous = line["proof"]["previous"]
        if line["command"] == "cluster.restore" and "part" not in line and previous in numbers:
            print(f"A restore at {line['time']} went back from line {numbers[head]} to line {numbers[previous]}")
            stated = re.match(r"dropped \d+ of (\d+)", line["proof"]["details"])
            if stated and int(stated[1]) > numbers[head]:
                print(f"Warning: the copy lacks lines {numbers[head] + 1} to {stated[1]} before that restore")
            head = previous
        number = numbers[head] + 1
        require(previous == head and line.get("number", number) == number, "lines are missing or reordered")
        head = line["hash"]
        numbers[head] = number
        if erasure := line["proof"].get("erasure"):
            print(f"Line {number} erased person {erasure['person_id']}")
            for words in erasure["from"]:
                recorded |= {(words["index"], words["counter"], at, f"person-{erasure['person_id']}") for at in words["positions"]}
    require(head != "", "the copy has no lines")
    require(erased <= recorded, "a value was blanked, but no line records that erasure")
    print(f"The copy is intact: lines 1 to {numbers[head]}, ending with the hash {head}")


if __name__ == "__main__":
    try:
        main()
    except (ValueError, LookupError, OSError) as error:
        sys.exit(f"{fileinput.filename()}:{fileinput.filelineno()}: {error}")
