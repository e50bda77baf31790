"""Fetches and builds what the tests of ctest would otherwise fetch and build while they run.

    prepare_clients.py

It needs no built lance, and repeats no work. Where a toolchain or a registry is missing, it says so
and goes on: the test then reports its skip. Each test also prepares for itself.
"""

import pathlib
import time
import unittest
from collections.abc import Callable

from tests.console import browser, mock_registry
from tests.kafka import tools
from tests.system.clients import install_test, rust_client_test
from tests.system.lib import harness, s3_server

HERE = pathlib.Path(__file__).resolve().parent


def cache_client_library() -> None:
    """Fills the compiler cache with the client library, as install_test.py compiles it."""
    install_test.require(*install_test.TOOLS, "ccache")
    root = harness.temp_dir()
    install_test.build_project(root, install_test.make_project(root))


STEPS: dict[str, Callable[[], object]] = {
    "Kafka's Python clients": tools.python_packages,
    "the serializers for a schema registry": mock_registry.serializers,
    "the console's npm packages": browser.npm_packages,
    "the copy job in Go": lambda: tools.go_program("copier"),
    "the soak's clients in Go": lambda: tools.go_program("soak"),
    "the S3 server versitygw": s3_server.versitygw,
    "the published Rust client": rust_client_test.prepare,
    "the client library as a dependency": cache_client_library,
}


def main() -> None:
    for name, step in STEPS.items():
        began = time.monotonic()
        try:
            step()
        except (tools.Missing, unittest.SkipTest) as missing:
            print(f"{name}: not prepared, because {missing}", flush=True)
        else:
            print(f"{name}: {time.monotonic() - began:.0f} s", flush=True)


if __name__ == "__main__":
    main()
