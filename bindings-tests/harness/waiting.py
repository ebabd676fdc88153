"""The one way in which tests wait for a condition. A plain sleep is only for tests in which time itself must pass."""

import re
import time


def eventually(condition, message="", seconds=120):
    """Calls `condition` until it returns a true value, and returns that value. Fails the test after `seconds`.

    `message` explains a failure. It may be a function, for example one that reads a log. The default limit only ends a
    test that hangs, so pass a shorter one if a slower mechanism could also make the condition true.
    """
    began = time.monotonic()
    while not (result := condition()):
        waited = time.monotonic() - began
        assert waited < seconds, f"timed out after {seconds} s: {message() if callable(message) else message}"
        time.sleep(min(max(waited / 5, 0.002), 0.1))
    return result


def times_out_with(pattern, wait):
    """Asserts that `wait(seconds)` raises a TimeoutError that matches `pattern`.

    On a busy machine a short wait may end at an earlier step, so it is repeated with longer ones. Each must time out.
    """
    for seconds in (0.3, 1, 3, 10, 30):
        try:
            wait(seconds)
        except TimeoutError as error:
            if re.search(pattern, message := str(error)):
                return
        else:
            raise AssertionError("the wait did not time out")
    raise AssertionError(f"{message!r} does not match {pattern!r}")
