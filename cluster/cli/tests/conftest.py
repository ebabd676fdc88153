import concurrent.futures
import signal

import pytest
from harness.fleet import Fleet
from harness.node_program import Node, stable_port


@pytest.fixture
def node(tmp_path):
    made = []

    def make(*settings, **options):
        made.append(Node(tmp_path, *settings, **options))
        return made[-1]

    yield make
    for each in made:
        if each.process.poll() is None:
            each.stop(signal.SIGKILL)


@pytest.fixture
def fleet(tmp_path):
    made = []

    def make(*arguments, **options):
        made.append(Fleet(tmp_path, *arguments, **options))
        return made[-1]

    yield make
    for each in made:
        each.close()


@pytest.fixture
def three(request, tmp_path):
    """An indirect parameter gives them more settings."""
    controllers = [stable_port() for _ in range(3)]
    voters = ",".join(f"{id}@127.0.0.1:{port}" for id, port in enumerate(controllers, 1))

    def start(id):
        folder = tmp_path / str(id)
        folder.mkdir()
        return Node(
            folder,
            f"node.id={id}",
            "process.roles=broker,controller",
            "controller.listener.names=CONTROLLER",
            f"controller.quorum.voters={voters}",
            "ottla.metrics.listener=127.0.0.1:0",
            *getattr(request, "param", ()),
            listeners=f"PLAINTEXT://127.0.0.1:{stable_port()},CONTROLLER://127.0.0.1:{controllers[id - 1]}",
        )

    with concurrent.futures.ThreadPoolExecutor() as pool:
        nodes = list(pool.map(start, (1, 2, 3)))
    yield nodes
    for node in nodes:
        if node.alive():
            node.process.kill()
            node.stop()
