"""The steps at which a feature takes part in the upgrade of a cluster (upgrade_test.py)."""

import sys


def since(level):
    """Returns this format level and all later ones, for LEVELS."""
    return range(level, sys.maxsize)


class Feature:
    """A subclass names the format levels of the released versions with which it runs, overrides the
    steps that it needs, and is listed in upgrade_test.FEATURES.

    A feature that begins at some level is a GatedFeature. A feature that the released version has
    too may keep a load running, and judge it in check_replaced()."""

    LEVELS = range(0)

    @classmethod
    def environment(cls):
        """Returns variables that all nodes get from their first start on."""
        return {}

    def __init__(self, test, released_lnc):
        """All nodes of `test.cluster` run the released version, whose level is `test.level`."""
        self.test, self.released_lnc = test, released_lnc

    def before_replace(self, node):
        """The node is about to end, and to start with the other version."""

    def check_replaced(self, node):
        """The node runs the other version and has caught up. The others run either version."""

    def check_before_finish(self):
        """All nodes run the new version, and will be taken back."""

    def before_last_upgrade(self):
        """All nodes run the released version for the last time."""

    def check_after_finish(self):
        """All nodes write the newest formats, and none has been restarted since."""

    def check_restored(self, broker, counted):
        """The broker has the last backup, which is from before the finish. `counted` has the
        records that `lnc restore` reported for each topic. Returns those of the feature's topics."""
        return 0


class GatedFeature(Feature):
    """A feature that needs the format level NEEDS. After an upgrade from a lower level it is
    refused until the finish. Otherwise it is served before the finish, and after a rollback too."""

    NEEDS = sys.maxsize

    def check_refused(self):
        raise NotImplementedError

    def check_served(self):
        """All nodes run the same version. The test may call this several times."""
        raise NotImplementedError

    def check_before_finish(self):
        if self.test.level < self.NEEDS:
            self.check_refused()
        else:
            self.check_served()

    def before_last_upgrade(self):
        if self.test.level >= self.NEEDS:
            self.check_served()

    def check_after_finish(self):
        self.check_served()
