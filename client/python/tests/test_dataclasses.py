"""Messages become dataclasses at their first use."""

from __future__ import annotations

import dataclasses
import inspect
import pickle
import subprocess
import sys
import unittest
from pathlib import Path

from acquired import types

COUNT_DATACLASSES = """
import dataclasses
made = []
original = dataclasses.dataclass
dataclasses.dataclass = lambda *arguments, **options: made.append(1) or original(*arguments, **options)
import acquired
print(len(made))
"""


def eager_types() -> dict[str, type]:
    """Returns the messages as the standard decorator makes them."""
    source = Path(types.__file__).read_text().replace("from . import _dataclasses as dc", "import dataclasses as dc")
    made: dict[str, object] = {"__name__": types.__name__}
    exec(source, made)
    return {name: value for name, value in made.items() if isinstance(value, type) and dataclasses.is_dataclass(value)}


class DataclassesTest(unittest.TestCase):
    def test_import_makes_few_classes(self) -> None:
        package_parent = Path(types.__file__).parent.parent
        made = int(subprocess.check_output([sys.executable, "-c", COUNT_DATACLASSES], cwd=package_parent))
        self.assertLess(made, 20)

    def test_every_message_is_an_ordinary_dataclass(self) -> None:
        messages = eager_types()
        self.assertGreater(len(messages), 500)
        for name, eager in messages.items():
            deferred = getattr(types, name)
            self.assertEqual(str(inspect.signature(deferred)), str(inspect.signature(eager)))
            message = deferred()
            self.assertEqual(repr(message), repr(eager()))
            self.assertEqual(dataclasses.asdict(message), dataclasses.asdict(eager()))
            self.assertEqual(dataclasses.replace(message), message)
            self.assertEqual(pickle.loads(pickle.dumps(message)), message)
            self.assertRaises(TypeError, hash, message)

    def test_a_message_can_be_subclassed(self) -> None:
        @dataclasses.dataclass
        class Labelled(types.BalanceRequest):
            label: str = ""

        labelled = Labelled(path="/account/a", label="mine")
        self.assertEqual((labelled.path, labelled.label), ("/account/a", "mine"))


if __name__ == "__main__":
    unittest.main()
