"""How often the tests of changes under load repeat them, and how long writes may pause."""

import suite

ROUNDS = suite.count(1, 20)


def check_pauses(name, pauses, idle_max_ms):
    """The limit holds on an idle machine, which --stress promises."""
    print(f"\n{name}: longest pauses in ms:", *(f"{pause:.0f}" for pause in pauses))
    assert max(pauses) <= suite.stress(10_000, idle_max_ms)
