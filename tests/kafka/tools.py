"""Installs what Kafka's clients need into build/tools/kafka, once for each set of versions, and
says how their programs are called."""

import contextlib
import fcntl
import os
import shutil
import subprocess
import sys
import tempfile
import typing
from collections.abc import Callable, Iterator

from tests import ROOT

HERE = os.path.dirname(os.path.abspath(__file__))
PROGRAMS = os.path.join(HERE, "clients")
PLACE = os.path.join(HERE, "..", "..", "build", "tools", "kafka")
KAFKA = "4.4.0"
LOG4J_BINDING = "org.apache.logging.log4j:log4j-slf4j-impl:2.26.1"
PYTHON_CODECS = ("python-snappy==0.7.3", "lz4==4.4.5", "zstandard==0.26.0", "cramjam==2.16.0")
PYTHON_PACKAGES = ("confluent-kafka==2.16.2", "kafka-python==3.0.13", "aiokafka==0.15.0",
                   *PYTHON_CODECS)
# After all nodes were away, librdkafka 2.16 waits for ever for a coordinator that it has just
# forgotten (confluentinc/librdkafka#5511), whatever the broker. This keeps it from forgetting.
# The client still forgets a single broker that Metadata omits, so a test must not keep an
# AdminClient for requests about groups while it stops nodes.
KEEP_BROKERS = {"metadata.recovery.strategy": "none"}
KAFKAJS = "kafkajs@2.2.4"
LONGEST_SECONDS = 900  # for what is fetched and built first
SHOWN_CHARACTERS = 3000  # of the output of a failed command
LOG4J = """rootLogger.level = error
rootLogger.appenderRef.out.ref = out
appender.out.type = Console
appender.out.name = out
appender.out.target = SYSTEM_ERR
appender.out.layout.type = PatternLayout
appender.out.layout.pattern = %d{HH:mm:ss.SSS} %p %c{1}: %m%n
"""

Call = tuple[list[str], dict[str, str]]  # the first words of a command line, and its environment


class Missing(Exception):
    """A toolchain is not installed. Only tests outside `./dev test` may turn this into a skip."""


class Failed(AssertionError):
    """A download or a compilation has failed, which always fails the test."""


def run(*words: str, cwd: str | None = None) -> None:
    try:
        done = subprocess.run(words, cwd=cwd, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, errors="replace",
                              timeout=LONGEST_SECONDS, check=False)
    except FileNotFoundError as error:
        raise Missing(f"{words[0]} is missing: {error}") from error
    except subprocess.TimeoutExpired as error:
        raise Failed(f"{words[0]} does not end within {LONGEST_SECONDS} s") from error
    if done.returncode != 0:
        raise Failed(f"{' '.join(words[:4])} … exited with {done.returncode}:\n"
                     f"{done.stdout[-SHOWN_CHARACTERS:]}")


@contextlib.contextmanager
def alone(name: str) -> Iterator[None]:
    """Tests run side by side: one installs, the others wait."""
    os.makedirs(PLACE, exist_ok=True)
    with open(os.path.join(PLACE, name + ".lock"), "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def installed(name: str, versions: str, install: Callable[[str], None]) -> str:
    """The folder of this name, which has these versions."""
    place = os.path.abspath(os.path.join(PLACE, name))
    stamp = os.path.join(place, "versions.txt")
    with alone(name):
        if os.path.exists(stamp):
            with open(stamp, encoding="utf-8") as file:
                if file.read() == versions:
                    return place
        shutil.rmtree(place, ignore_errors=True)
        os.makedirs(place)
        print(f"installing {versions}", flush=True)
        install(place)
        with open(stamp, "w", encoding="utf-8") as file:
            file.write(versions)
    return place


def pip_install(place: str, *packages: str) -> None:
    """Installs wheels into this folder. lz4 has none for Python 3.15, so pip compiles it, which
    takes a C compiler and Python's headers."""
    run(sys.executable, "-m", "pip", "install", "-q", "--only-binary", ":all:",
        "--no-binary", "lz4", "--target", place, *packages)


def python_packages() -> str:
    """For PYTHONPATH or sys.path."""
    return installed("python", " ".join((sys.version.split()[0], *PYTHON_PACKAGES)),
                     lambda place: pip_install(place, *PYTHON_PACKAGES))


def use_python_clients() -> None:
    """Lets this process import Kafka's Python clients."""
    if (place := python_packages()) not in sys.path:
        sys.path.insert(0, place)


def python_environment() -> dict[str, str]:
    """Returns the variables with which a child imports those clients and the package `tests`."""
    return {"PYTHONPATH": os.pathsep.join((str(ROOT), python_packages()))}


def jars(place: str, *artifacts: str) -> None:
    """Artifacts as `group:name:version`, and what they need, as files in this folder."""
    named = "".join("<dependency><groupId>{}</groupId><artifactId>{}</artifactId>"
                    "<version>{}</version></dependency>".format(*each.split(":"))
                    for each in artifacts)
    with tempfile.TemporaryDirectory() as project:
        pom = os.path.join(project, "pom.xml")
        with open(pom, "w", encoding="utf-8") as file:
            file.write('<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0'
                       "</modelVersion><groupId>tests</groupId><artifactId>kafka</artifactId>"
                       "<version>1</version><packaging>pom</packaging>"
                       f"<dependencies>{named}</dependencies></project>")
        run("mvn", "-q", "-B", "-f", pom, "dependency:copy-dependencies", "-DincludeScope=runtime",
            f"-DoutputDirectory={place}")


def kafka_jars(place: str | None = None) -> str:
    """Apache Kafka itself with its tools. place: a folder that has it already."""
    if place is None:
        return installed("java", f"Apache Kafka {KAFKA}", install_kafka)
    if not os.path.isdir(place):
        raise Missing(f"{place} is no folder with Kafka's jars")
    if not os.path.exists(os.path.join(place, "log4j2.properties")):
        raise Missing(f"{place} has no log4j2.properties: leave the folder out, and it is made")
    return os.path.abspath(place)


def install_kafka(place: str) -> None:
    jars(place, f"org.apache.kafka:kafka_2.13:{KAFKA}", f"org.apache.kafka:kafka-tools:{KAFKA}",
         LOG4J_BINDING)
    with open(os.path.join(place, "log4j2.properties"), "w", encoding="ascii") as file:
        file.write(LOG4J)


def install_kcat(place: str) -> None:
    """From Debian's packages, unpacked and not installed."""
    run("apt-get", "-qq", "download", "kcat", "librdkafka1", "libyajl2", cwd=place)
    for package in os.listdir(place):
        run("dpkg-deb", "--extract", package, ".", cwd=place)
        os.unlink(os.path.join(place, package))


# --- the clients -------------------------------------------------------------------------------


def python_program(name: str) -> Call:
    return ([sys.executable, "-B", os.path.join(PROGRAMS, name)], {"PYTHONPATH": python_packages()})


def kcat() -> Call:
    place = installed("kcat", "kcat of this Debian", install_kcat)
    words, environment = python_program("kcat_client.py")
    libraries = [directory for directory, _, names in os.walk(os.path.join(place, "usr", "lib"))
                 if any(name.startswith("librdkafka.so") for name in names)]
    return words, environment | {"KCAT": os.path.join(place, "usr", "bin", "kcat"),
                                 "KCAT_LIBRARIES": ":".join(libraries)}


def console() -> Call:
    words, environment = python_program("console_client.py")
    return words, environment | {"KAFKA_JARS": kafka_jars(), "KAFKA_VERSION": KAFKA}


def old_java(version: str, source: str = "OldClient.java") -> Call:
    place = installed(f"java-{version}", f"kafka-clients {version}",
                      lambda place: jars(place, f"org.apache.kafka:kafka-clients:{version}"))
    return (["java", "-XX:TieredStopAtLevel=1", "-Dfile.encoding=UTF-8", "-cp", f"{place}/*",
             os.path.join(PROGRAMS, source)], {})


def go_program(name: str) -> Call:
    """go.mod and go.sum have the versions; Go's own cache knows whether there is work."""
    place = os.path.abspath(os.path.join(PLACE, "go"))
    with alone("go"):
        run("go", "build", "-o", os.path.join(place, name), f"./{name}",
            cwd=os.path.join(PROGRAMS, "go"))
    return [os.path.join(place, name)], {}


def kafkajs(source: str = "kafkajs_client.js") -> Call:
    place = installed("node", KAFKAJS, lambda place: run(
        "npm", "install", "--no-audit", "--no-fund", "--silent", "--prefix", place, KAFKAJS))
    return (["node", os.path.join(PROGRAMS, source)],
            {"NODE_PATH": os.path.join(place, "node_modules")})


def rust_scene() -> Call:
    """The crate builds its own librdkafka, which takes a C compiler and make. The scene does not
    measure speed, so the library is not optimised."""
    place = os.path.abspath(os.path.join(PLACE, "rust"))
    with alone("rust"):
        run("env", "CFLAGS=-O0 -g0", "cargo", "build", "--quiet", "--locked", "--target-dir", place,
            cwd=os.path.join(PROGRAMS, "scene", "rust"))
    return [os.path.join(place, "debug", "scene")], {}


def with_library(call: Call, library: str) -> Call:
    return [*call[0], library], call[1]


CLIENTS: typing.Final[dict[str, Callable[[], Call]]] = {
    "kcat": kcat,
    "console": console,
    "confluent-kafka": lambda: python_program("confluent_client.py"),
    "kafka-python": lambda: python_program("kafka_python_client.py"),
    "aiokafka": lambda: python_program("aiokafka_client.py"),
    "franz-go": lambda: go_program("franz"),
    "sarama": lambda: go_program("sarama"),
    "kafka-go": lambda: go_program("segmentio"),
    "kafkajs": kafkajs,
    "java-0.11": lambda: old_java("0.11.0.3"),
    "java-2.0": lambda: old_java("2.0.1"),
}
SCENE_CLIENTS: typing.Final[dict[str, Callable[[], Call]]] = {
    "kafka-go": lambda: with_library(go_program("scene"), "kafka-go"),
    "sarama": lambda: with_library(go_program("scene"), "sarama"),
    "kafkajs": lambda: kafkajs("scene/kafkajs_scene.js"),
    "aiokafka": lambda: with_library(python_program("scene/python_scene.py"), "aiokafka"),
    "kafka-python": lambda: with_library(python_program("scene/python_scene.py"), "kafka-python"),
    "rust-rdkafka": rust_scene,
    "java-2.8": lambda: old_java("2.8.2", "scene/Scene.java"),
}
