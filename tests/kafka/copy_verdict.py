"""The verdict on a copy job (copy_job.py)."""

import collections
import itertools


def first_difference(found, wanted):
    return next(f"record {at} is {one}, and not {other}"
                for at, (one, other) in enumerate(itertools.zip_longest(found, wanted)) if one != other)


def findings(inputs, outputs, seen, outcomes):
    """Returns the broken promises as sentences.

    `inputs` has the values of each partition. `outputs` has for each topic and partition the pairs of
    transaction and value that a committed reader gets at the end, and `seen` those that another one
    got during the faults. `outcomes` has the number of inputs in each transaction whose end an
    instance has heard, and 0 for an aborted one."""
    found = []
    for topic, partitions in outputs.items():
        for number, records in enumerate(partitions):
            if (values := [value for _, value in records]) != inputs[number]:
                found.append(f"{topic}/{number} is no copy: {first_difference(values, inputs[number])}")
            if records != seen[topic][number]:
                found.append(f"{topic}/{number} has changed since it was read: "
                             f"{first_difference(records, seen[topic][number])}")
        counts = collections.Counter(name for records in partitions for name, _ in records)
        found += [f"{topic} has {counts[name]} records of {name}, which "
                  f"{f'committed {count}' if count else 'was aborted'}"
                  for name, count in outcomes.items() if counts[name] != count]
    found += [f"{one} and {other} have records of different transactions"
              for one, other in itertools.pairwise(outputs) if outputs[one] != outputs[other]]
    return found
