"""Members of groups. Each has a thread of its own, where it reads, commits what it read, and notes both.

The driver's function make(group, topic, kind, member) returns a consumer with poll() -> [(partition, offset)],
commit(), which raises when it is refused, assigned() -> count, and close().
"""

import threading


class Member(threading.Thread):
    def __init__(self, consumer):
        super().__init__(daemon=True)
        self.consumer, self.leaving = consumer, threading.Event()
        self.read, self.assigned, self.last_error = [], 0, None

    def run(self):
        try:
            while not self.leaving.is_set():
                places = self.consumer.poll()
                self.assigned = self.consumer.assigned()
                if places:
                    self.note(places)
        except Exception as problem:  # the next `describe_members` reports it
            self.last_error = repr(problem)
        finally:
            self.consumer.close()

    def note(self, places):
        try:
            self.consumer.commit()
            committed = True
        except Exception:  # a rebalance came first, and another member reads them again
            committed = False
        self.read += [[partition, offset, committed] for partition, offset in places]


class Members:
    def __init__(self, make):
        self.make, self.members = make, {}

    def join(self, group, topic, kind, member):
        self.members[member] = Member(self.make(group, topic, kind, member))
        self.members[member].start()

    def describe_members(self):
        return {
            "members": {
                name: {"assigned": m.assigned, "read": len(m.read), "error": m.last_error}
                for name, m in self.members.items()
            }
        }

    def leave(self, member):
        leaving = self.members.pop(member)
        leaving.leaving.set()
        leaving.join(30)
        assert not leaving.is_alive(), f"{member} does not leave"
        return {"read": leaving.read}
