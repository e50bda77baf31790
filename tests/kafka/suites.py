"""The test suites of three clients, run against a broker. The commands are the same for LANCE and
for Apache Kafka; suite_list.py judges the results."""

import glob
import os
import re
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor

from tests.kafka import tools
from tests.kafka.suite_list import PASSED, SuiteList

FRANZ = "v1.22.6"
CONFLUENT = "@confluentinc/kafka-javascript@1.11.1"  # which has librdkafka with its tests

PYTHON = "3.0.13"
PYTHON_SUITE_PACKAGES = ("pytest==9.2.0", "pytest-mock==3.17.0", "pytest-timeout==2.4.0",
                         *tools.PYTHON_CODECS)
NO_SERVICE = """class ExternalService:
    def __init__(self, host, port):
        pass


class SpawnedService:
    pass
"""


# Of topics that are created automatically, as the suites' own configurations of Kafka say.
PARTITIONS = {"kgo": 1, "librdkafka": 4, "kafka-python": 4}
RESULTS = {"PASS": PASSED, "PASSED": PASSED, "SKIP": "skipped", "SKIPPED": "skipped"}
GO_RESULT = r"^--- (?P<result>PASS|FAIL|SKIP): (?P<test>\w+)"


def results_in(output, pattern):
    """{test: result}, from the groups `test` and `result`. The worst result of a test counts."""
    results = {}
    for found in re.finditer(pattern, output, re.MULTILINE):
        if results.get(found["test"], PASSED) == PASSED:
            results[found["test"]] = RESULTS.get(found["result"], "failed")
    return results


def output_of(words, cwd, environment, seconds):
    """As far as the program came."""
    try:
        output = subprocess.run(words, cwd=cwd, env=os.environ | environment, timeout=seconds,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, check=False).stdout
    except subprocess.TimeoutExpired as late:
        output = (late.stdout or b"") + f"\nno end within {seconds} s\n".encode()
    return re.sub(r"\x1b\[[0-9;]*m", "", output.decode(errors="replace"))


def install_kgo(place):
    package = "github.com/twmb/franz-go/pkg/kgo"
    with open(os.path.join(place, "go.mod"), "w", encoding="ascii") as file:
        file.write("module suite\n\ngo 1.27\n")
    with open(os.path.join(place, "suite.go"), "w", encoding="ascii") as file:
        file.write(f'package suite\n\nimport _ "{package}"\n')
    tools.run("go", "get", "-t", f"{package}@{FRANZ}", cwd=place)
    tools.run("go", "test", "-c", "-o", "kgo.test", package, cwd=place)


def kgo(servers, left_out):
    place = tools.installed("kgo", f"franz-go {FRANZ}", install_kgo)
    output = output_of(
        ["./kgo.test", "-test.v", "-test.timeout", "1200s", "-test.skip",
         "|".join(f"^{test}$" for test in left_out)], place,
        {"KGO_SEEDS": servers, "KGO_TEST_RF": "1", "KGO_TEST_RECORDS": "10000",
         "KGO_LOG_LEVEL": "none"}, 1300)
    return output, results_in(output, GO_RESULT)


def install_librdkafka(place):
    tools.run("npm", "pack", CONFLUENT, cwd=place)
    (archive,) = (name for name in os.listdir(place) if name.endswith(".tgz"))
    tools.run("tar", "xzf", archive, "package/deps/librdkafka", cwd=place)
    source = os.path.join(place, "package", "deps", "librdkafka")
    tools.run("./configure", cwd=source)
    tools.run("make", "-j2", "libs", cwd=source)
    build_librdkafka_tests(place, os.path.join(source, "tests"))


def build_librdkafka_tests(place, tests):
    """Test 0098 skips itself without RapidJSON, which is unpacked from Debian's package."""
    tools.run("apt-get", "-qq", "download", "rapidjson-dev", cwd=place)
    tools.run("dpkg-deb", "--extract", *glob.glob(os.path.join(place, "*.deb")), place)
    # RapidJSON 1.1.0 has an error in a template that nothing instantiates, and GCC 16 rejects it.
    tools.run("make", f"CXX=g++ -Wno-template-body -DWITH_RAPIDJSON=1 -isystem {place}/usr/include",
              "0098-consumer-txn.o", cwd=tests)
    tools.run("make", "-j2", "build", cwd=tests)


def install_kafka_path(place):
    """Tests 0077 and 0098 expect these parts of Kafka's distribution."""
    tools.jars(os.path.join(place, "libs"), f"org.apache.kafka:kafka-tools:{tools.KAFKA}")
    os.mkdir(os.path.join(place, "bin"))
    for name, main_class in (("run-class", ""), ("topics", "org.apache.kafka.tools.TopicCommand")):
        with open(os.path.join(place, "bin", f"kafka-{name}.sh"), "w", encoding="ascii") as file:
            file.write('#!/bin/sh\nexec java -XX:TieredStopAtLevel=1 -cp "$CLASSPATH:$KAFKA_PATH/libs/*" '
                       f'{main_class} "$@"\n')
        os.chmod(file.name, 0o755)


def librdkafka(servers, left_out):
    place = tools.installed("librdkafka", f"{CONFLUENT} with RapidJSON", install_librdkafka)
    tests = os.path.join(place, "package", "deps", "librdkafka", "tests")
    with open(os.path.join(tests, "test.c"), encoding="utf-8") as file:
        declared = re.findall(r"_TEST\((\d{4}_\w+),\s*([^,)]*)", file.read())
    # Without those that use no broker, and those that people start by hand.
    names = {name for name, flags in declared
             if not re.search("LOCAL|MANUAL", flags) and not name.endswith("_mock")}
    names -= set(left_out)
    with tempfile.NamedTemporaryFile("w", encoding="ascii") as settings:
        settings.write(f"bootstrap.servers={servers}\n")
        settings.flush()

        def run_number(number):
            flags, more, seconds = ["-Q"], {}, 240
            if number in ("0077", "0098"):  # The quick mode skips the codecs of 0077, and all of 0098.
                flags, seconds = [], 900
                more = {"KAFKA_PATH": tools.installed("kafka-path", f"kafka-tools {tools.KAFKA}",
                                                      install_kafka_path), "BROKERS": servers}
            return output_of(["./test-runner", "-p1", "-L", *flags], tests,
                             {"TESTS": number, "RDKAFKA_TEST_CONF": settings.name,
                              "TEST_KAFKA_VERSION": tools.KAFKA,
                              "LD_LIBRARY_PATH": "../src:../src-cpp"} | more, seconds)

        with ThreadPoolExecutor(4) as pool:  # they wait more than they work
            output = "".join(pool.map(run_number, sorted({name[:4] for name in names})))
    # Each run ends with a table, which also names tests of other numbers as skipped.
    results = results_in(output, r"^\| (?P<test>\d{4}_\w+) +\| +(?P<result>PASSED|FAILED) \|")
    skipped = results_in(output, r"^\| (?P<test>\d{4}_\w+) +\| +(?P<result>SKIPPED) \|")
    return output, {name: (skipped | results).get(name, "failed") for name in sorted(names)}


def install_kafka_python(place):
    tools.run(sys.executable, "-m", "pip", "download", "-q", "--no-deps", "--no-binary", ":all:",
              f"kafka-python=={PYTHON}", cwd=place)
    tools.run("tar", "xzf", f"kafka_python-{PYTHON}.tar.gz", "--strip-components=1", cwd=place)
    tools.pip_install(os.path.join(place, "packages"), *PYTHON_SUITE_PACKAGES)
    # The archive lacks two files of its tests; in one are the programs that they start.
    for name, text in (("__init__", ""), ("service", NO_SERVICE)):
        with open(os.path.join(place, "test", name + ".py"), "w", encoding="ascii") as file:
            file.write(text)
    os.makedirs(os.path.join(place, "servers", "4.2.0", "kafka-bin"))  # looked for, and not used


def kafka_python(servers, left_out):
    versions = " ".join((sys.version.split()[0], f"kafka-python=={PYTHON}", *PYTHON_SUITE_PACKAGES))
    place = tools.installed("kafka-python", versions, install_kafka_python)
    output = output_of(
        [sys.executable, "-m", "pytest", "test/integration", "-v", "--tb=short", "-p",
         "no:cacheprovider", "--timeout=90", "--timeout-method=signal",
         "-k", " and ".join(f"not {test}" for test in left_out)], place,
        {"KAFKA_URI": "kafka://" + servers.split(",")[0], "KAFKA_VERSION": "4.2.0",
         "PYTHONPATH": f"{place}:{place}/packages"}, 1300)
    return output, results_in(
        output, r"^test/\S+::(?P<test>[^\s:]+) [^:]*?(?P<result>PASSED|FAILED|ERROR|SKIPPED)")


ALL = {"kgo": kgo, "librdkafka": librdkafka, "kafka-python": kafka_python}


def run(name, servers, reference, three_nodes):
    """Returns the faults, and prints them. `three_nodes` makes the broker for tests that need three."""
    listed = SuiteList.read(name)
    output, results = ALL[name](servers, listed.tests("feature", "cluster"))
    if not reference and (wanted := listed.tests("cluster")):
        with three_nodes() as cluster:
            more_output, more = ALL[name](cluster.servers, sorted(set(listed.standings) - set(wanted)))
        output, results = output + more_output, results | more
    return report(name, reference, output, results)


def report(name, reference, output, results):
    """Saves the suite's output. Returns the faults, and prints them."""
    kept = os.path.abspath(os.path.join(tools.PLACE, f"{name}-{'kafka' if reference else 'lance'}.log"))
    with open(kept, "w", encoding="utf-8") as file:
        file.write(output)
    lines, faults = SuiteList.read(name).judge(results, reference)
    print("\n".join([*lines, *faults, f"the suite's own output: {kept}"]))
    return faults
