"""upgrade_test.py runs these steps of `lnc apply` and `lnc cluster balance` with every mix of versions."""


def check(test, topic):
    """Changes a setting of the topic, gives all partitions to one leader, and balances the cluster."""
    exported = test.lnc("apply", "--export").out
    test.assertEqual(test.lnc("apply", "-", "--prune=topics,settings", stdin=exported).text, "")
    days = 901 if b'"900d"' in exported else 900
    wanted = f'[[topics]]\nname = "{topic}"\nmax_age = "{days}d"'.encode()
    test.assertIn(f"~ topic {topic}", test.lnc("apply", "-", "--yes", stdin=wanted).text)
    test.assertEqual(test.lnc("apply", "-", stdin=wanted).text, "")

    def moves(*words):
        return test.lnc("--json", "cluster", "balance", *words, timeout=300).json_lines()[0]["moves"]

    for log in test.lnc("--json", "cluster", "status").json_lines()[0]["cluster"]["logs"]:
        if log["topic"] != "0":  # Version 0.3.0 refuses the name of the default topic.
            test.lnc("cluster", "transfer", f"{log['topic']}/{log['partition']}", min(log["replicas"]))
    test.assertNotEqual(moves("--yes", "--interval=0"), [])
    test.assertEqual(moves("--dry-run"), [])
