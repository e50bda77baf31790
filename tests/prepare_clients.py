"""Fetches and builds what the tests of ctest would otherwise fetch and build while they run.

    python3 -m tests.prepare_clients

It needs no built lance, repeats no work, and ends at the first failure. Each test also prepares for
itself.
"""

import time
from collections.abc import Callable

from tests.console import browser, mock_registry
from tests.kafka import tools
from tests.system.clients import install_test, rust_client_test
from tests.system.lib import harness, s3_server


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
        step()
        print(f"{name}: {time.monotonic() - began:.0f} s", flush=True)


if __name__ == "__main__":
    main()
