"""Plants bugs in the logins of a scratch `lance`, and requires a test to find each: `./dev plants`.

    login_plants.py [BUILD_DIRECTORY [PLANT ...]]

Without arguments the program only checks that each patch applies and that its test exists.

No released program may hold a switch that weakens logins, so these plants are patches to copies of
the sources (patched_program.py). Each test must pass without its plant, and fail with it at the
expected assertion.
"""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from patched_program import ROOT, Plant, build_program, patched_sources

TESTS = ROOT / "tests/system/security/oauth_test.py"
SKIP = 77

WRONG_TOKENS = "Tokens.test_wrong_tokens_are_refused_with_their_reason_and_stand_in_no_log"
NAMES = "Rights.test_names_and_groups_belong_to_their_issuer"
SECOND_LOGIN = "Rights.test_a_second_login_keeps_the_user_and_replaces_the_groups"
# Kafka's error 29 is TOPIC_AUTHORIZATION_FAILED, and 58 is SASL_AUTHENTICATION_FAILED.
PLANTS = (
    Plant("fetch_outlasts_login", "actors/net/network_fetches.cpp",
          "limits.until_ns = std::min(limits.until_ns, from.client.login_ends_ns);",
          "if (!PLANTED) OLD",
          "Expiry.test_a_waiting_fetch_ends_empty", "Tuples differ: (0, "),
    Plant("second_login_changes_user", "actors/net/client_logins.cpp",
          "previous->user != login.user", "OLD && !PLANTED", SECOND_LOGIN, "0 != 58"),
    Plant("user_without_prefix", "actors/auth/token_claims.cpp",
          "verdict_.login.user = issuer_.prefix + name;",
          "OLD if (PLANTED) verdict_.login.user = name;", NAMES, "0 != 29"),
    Plant("group_with_deny_dropped", "actors/auth/access_book.cpp",
          "for (const auto& each : login->groups)",
          "OLD if (!PLANTED || &each - login->groups.data() < 60)",
          "Rights.test_a_deny_for_any_group_counts", "0 != 29"),
    Plant("key_of_other_issuer", "actors/auth/trusted_issuers.cpp",
          "const auto keys = states_[number].status.keys;",
          "auto keys = states_[number].status.keys; if (PLANTED) for (const auto& each : states_) "
          "if (each.status.keys && each.status.keys->verify(*parsed) == signature_verdict::valid) "
          "keys = each.status.keys;", WRONG_TOKENS, "0 != 58"),
    Plant("group_of_other_issuer", "actors/auth/token_claims.cpp",
          "groups.push_back(issuer_.prefix + name);",
          "groups.push_back((PLANTED ? all_.front() : issuer_).prefix + name);", NAMES, "0 != 29"),
    Plant("group_survives_second_login", "actors/auth/access_book.cpp",
          "wire::is_group_identity(each)", "(OLD && !PLANTED)", SECOND_LOGIN, "0 != 29"),
    Plant("require_admits_any_pod", "actors/auth/token_claims.cpp",
          "matches_pattern(pattern, value)",
          'OLD || (PLANTED && value.starts_with("system:serviceaccount:"))',
          WRONG_TOKENS, "0 != 58"),
    Plant("login_ends_within_produce", "actors/net/client_logins.cpp",
          "book_->has_revoked(*each->client.who, now_s, each->client.login_edition)",
          "(OLD || (PLANTED && each->now_ns() >= each->client.login_ends_ns))",
          "Expiry.test_a_produce_that_has_begun_is_served", "29 != 0"),
    Plant("restart_forgets_keys", "actors/auth/issuer_watch.cpp",
          '(void)take_keys(text_member(saved, "jwks"), known);', "if (!PLANTED) OLD",
          "Keys.test_a_node_restarts_while_its_issuer_is_away", "timeout after"))


def check_plants() -> None:
    patched_sources(PLANTS, Path())
    tests = TESTS.read_text(encoding="utf-8")
    for plant in PLANTS:
        if f"def {plant.test.partition('.')[2]}(" not in tests:
            sys.exit(f"{plant.name}: {TESTS} has no {plant.test}: update the name in {__file__}")


def run_tests(scratch: Path, *names: str) -> subprocess.CompletedProcess[str]:
    """The logs of failures go to `scratch`, because these failures are intended."""
    return subprocess.run([sys.executable, "-B", TESTS, scratch, *names], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False,
                          env=os.environ | {"PYTHONPATH": str(ROOT),
                                            "LANCE_FAILURES": str(scratch / "failures")})


def is_found(plant: Plant, scratch: Path) -> bool:
    (scratch / plant.name).touch()
    done = run_tests(scratch, plant.test)
    (scratch / plant.name).unlink()
    found = (any(f"\n{kind}: {plant.symptom}" in done.stdout
                 for kind in ("AssertionError", "Timeout")) and
             re.search(r"(?m)^FAILED \(failures=\d+\)$", done.stdout) is not None)
    if not found:
        print(done.stdout)
    print(f"{plant.name}: {'found' if found else 'NOT FOUND'} by {plant.test}", flush=True)
    return found


def main(words: list[str]) -> int:
    check_plants()
    if not words:
        return 0
    known = {plant.name: plant for plant in PLANTS}
    if unknown := [word for word in words[1:] if word not in known]:
        sys.exit(f"there is no plant '{unknown[0]}'; the plants are: {' '.join(known)}")
    chosen = [known[name] for name in words[1:] or known]
    build = Path(words[0]).resolve()
    with tempfile.TemporaryDirectory(prefix="login-plants-", dir=build) as place:
        scratch = Path(place)
        build_program(PLANTS, build, scratch)
        control = run_tests(scratch, *sorted({plant.test for plant in chosen}))
        if control.returncode != 0:
            print(control.stdout, "The tests do not pass without a plant.", sep="\n")
            return SKIP if control.returncode == SKIP else 1
        missed = [plant for plant in chosen if not is_found(plant, scratch)]
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
