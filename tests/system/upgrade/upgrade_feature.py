"""The steps at which a feature takes part in the upgrade of a cluster (upgrade_test.py)."""


class Feature:
    """A subclass names the format levels of the released versions with which it runs, overrides the
    steps that it needs, and is listed in upgrade_test.FEATURES.

    A feature of the newest level runs with all lower levels. It expects a refusal in
    check_before_finish(), and service in check_after_finish(). A feature that the released version
    has too keeps a load running, and judges it in check_replaced()."""

    LEVELS = range(0)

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
