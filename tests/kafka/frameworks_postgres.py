"""This module runs a PostgreSQL server with logical replication, as the source for Debezium."""

import glob
import os
import pathlib
import pwd
import re
import secrets
import shutil
import signal
import subprocess
import typing

from tests.kafka import brokers, tools
from tests.system.lib import clusters, harness
from tests.system.lib.waiting import wait_for

USER = DATABASE = "postgres"


def apt_output(*words: str) -> str:
    try:
        return subprocess.run(words, env=os.environ | {"LC_ALL": "C"}, capture_output=True,
                              text=True, check=True).stdout
    except OSError as error:
        raise tools.Missing(f"PostgreSQL needs apt: {error}") from error
    except subprocess.CalledProcessError as error:
        raise tools.Failed(f"{error} Try `apt-get update`.\n{error.stderr}") from error


def install(place: str) -> None:
    """Unpacks Debian's server and client, and the libraries for them that the machine lacks.
    An installation with apt would start a system service."""
    (version,) = re.findall(r"Depends: postgresql-(\d+)",
                            apt_output("apt-cache", "depends", "postgresql"))
    programs = [f"postgresql-{version}", f"postgresql-client-{version}"]
    plan = apt_output("apt-get", "--simulate", "--no-install-recommends", "install", *programs)
    # The line of an upgrade has the installed version in brackets, so the pattern skips it.
    libraries = re.findall(r"^Inst (lib\S+) \(", plan, re.MULTILINE)
    # The client needs libpq in its own version or a newer one.
    tools.run("apt-get", "-qq", "download", *sorted({*programs, *libraries, "libpq5"}), cwd=place)
    for package in os.listdir(place):
        tools.run("dpkg-deb", "--extract", package, ".", cwd=place)
        os.unlink(os.path.join(place, package))


class Postgres:
    """The server listens on 127.0.0.1 only, and keeps its data in a temporary directory."""

    def __init__(self) -> None:
        (self.port,) = clusters.free_ports(1)
        self.password = secrets.token_hex(16)
        self._directory: str = harness.temp_dir()
        self._process: subprocess.Popen[bytes] | None = None
        self._account: dict[str, typing.Any] = {}
        # PostgreSQL refuses to run as root.
        if os.geteuid() == 0:
            account = pwd.getpwnam("nobody")
            os.chown(self._directory, account.pw_uid, account.pw_gid)
            self._account = {"user": account.pw_uid, "group": account.pw_gid, "extra_groups": []}
        # The server runs from a copy, because its user may have no access to the build folder.
        copy = shutil.copytree(tools.installed("postgres", "PostgreSQL of this Debian", install),
                               os.path.join(self._directory, "programs"), symlinks=True)
        (self._bin,) = glob.glob(f"{copy}/usr/lib/postgresql/*/bin")
        libraries = glob.glob(f"{copy}/usr/lib/*-linux-*") + glob.glob(f"{copy}/lib/*-linux-*")
        self._environment = {"LD_LIBRARY_PATH": ":".join(libraries), "PGHOST": "127.0.0.1",
                             "PGPORT": str(self.port), "PGUSER": USER, "PGDATABASE": DATABASE,
                             "PGPASSWORD": self.password}

    def _run(self, program: str, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([os.path.join(self._bin, program), *words], cwd=self._directory,
                              env=self._environment, stdin=subprocess.DEVNULL, text=True,
                              capture_output=True, check=False, **self._account)

    def start(self) -> None:
        """Creates the database, and blocks until the server accepts connections."""
        with open(os.path.join(self._directory, "password"), "w", encoding="ascii") as file:
            file.write(self.password)
        created = self._run("initdb", "--pgdata=data", f"--username={USER}", "--pwfile=password",
                            "--auth=scram-sha-256", "--encoding=UTF8", "--no-locale", "--no-sync")
        assert created.returncode == 0, f"initdb failed: {created.stderr}"
        log_path = pathlib.Path(self._directory, "log")
        with log_path.open("ab") as log:
            self._process = subprocess.Popen(
                [os.path.join(self._bin, "postgres"), "-D", "data", "--listen_addresses=127.0.0.1",
                 "--unix_socket_directories=", "--wal_level=logical", "--fsync=off", "--jit=off"],
                cwd=self._directory, env=self._environment, stdin=subprocess.DEVNULL, stdout=log,
                stderr=log, **self._account)
        wait_for(lambda: self._run("pg_isready").returncode, equals=0, what="PostgreSQL answers",
                 seconds=brokers.START_SECONDS, every=0.2, show=log_path.read_text)

    def execute(self, *statements: str) -> None:
        """Runs each statement in a transaction of its own."""
        done = self._run("psql", "--no-psqlrc", "--set=ON_ERROR_STOP=1",
                         *(f"--command={each}" for each in statements))
        assert done.returncode == 0, f"psql failed: {done.stderr}"

    def stop(self) -> None:
        if self._process is not None:
            # With SIGQUIT the server ends its child processes too, and waits for no client.
            self._process.send_signal(signal.SIGQUIT)
            self._process.wait()
