"""Configurations and scripts that were written for a released version keep working: its keys and its
flags (tests/released) are accepted."""

import os
import tomllib

from tests.system.lib import harness
from tests.system.upgrade.released_data_test import LEVELS, RELEASED
from tests.system.upgrade.released_usage import flags_of


def as_text(value):
    """As the environment has it."""
    if isinstance(value, list):
        return ",".join(map(str, value))
    return str(value).lower() if isinstance(value, bool) else str(value)


class Usage(harness.Test):
    def test_every_key_is_accepted_from_a_file_and_from_the_environment(self):
        for commit in LEVELS:
            configuration = os.path.join(RELEASED, commit, "lance.toml")
            with open(configuration, "rb") as file:
                sections = tomllib.load(file)
            environment = {f"LANCE_{section}_{key}".upper(): as_text(value)
                           for section, keys in sections.items() for key, value in keys.items()}
            for words, env in ((("--config", configuration), None), ((), environment)):
                with self.subTest(commit, words=words):
                    outcome = harness.run(harness.program("lance"), *words, "--check", env=env)
                    self.assertEqual(outcome.code, 0, outcome)

    def test_every_command_has_its_flags(self):
        needed = {}
        for commit in LEVELS:
            with open(os.path.join(RELEASED, commit, "flags.txt"), encoding="ascii") as file:
                for command, flags in (line.split(":") for line in file):
                    needed.setdefault(command, set()).update(flags.split())
        for command, flags in needed.items():
            with self.subTest(command):
                program, *words = command.split()
                outcome = harness.run(harness.program(program), *words, "--help")
                self.assertIn(f"Usage: {command} ", outcome.text)  # else the help is its parent's
                self.assertEqual(flags - set(flags_of(outcome.text)), set())


if __name__ == "__main__":
    harness.main()
