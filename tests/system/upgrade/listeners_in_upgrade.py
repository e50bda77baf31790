"""Upgraded nodes serve a named listener beside released nodes, which ignore its variables."""

from tests.system.lib.waiting import wait_for
from tests.system.security.listeners_test import address_of, brokers_at
from tests.system.upgrade import upgrade_feature


class NamedListener(upgrade_feature.Feature):
    LEVELS = upgrade_feature.since(3)

    @classmethod
    def environment(cls):
        return {"LANCE_LISTENER_PLAINTEXT_BIND": "127.0.0.1:0"}

    def check_replaced(self, node):
        expected = {address_of(each, "PLAINTEXT") for each in self.test.cluster
                    if "listeners" in each.ready}
        for address in expected:
            wait_for(lambda address=address: brokers_at(address), lambda seen: seen == expected)
