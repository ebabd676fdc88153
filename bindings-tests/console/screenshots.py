"""Takes pictures of every page: empty and busy, light and dark, wide and at 400 px. The documentation shows some.

build/python-env/bin/python bindings-tests/console/screenshots.py FOLDER [light-wide | dark-narrow | ...]...
"""

import pathlib
import sys

import ottla

sys.path.append(str(pathlib.Path(__file__).parents[1]))  # for the harness, when this file runs as a script
from consoles import NARROW, WIDE, Api, Tab, chromium
from shop_cluster import PAGES, shop

LOOKS = {
    f"{scheme}-{name}": (scheme, size)
    for scheme in ("light", "dark")
    for name, size in {"wide": WIDE, "narrow": NARROW}.items()
}


def main(folder, looks):
    folder.mkdir(parents=True, exist_ok=True)
    with chromium() as browser, ottla.Cluster(nodes=3) as cluster:
        tab = Tab(browser, cluster.console().url)

        def take(name, path=None, *texts):
            if path:
                tab.go(path).sees(*texts).lacks("Loading…")
                tab.page.wait_for_timeout(1200 if name.startswith("busy") else 200)  # for rates and transitions
            for look in looks:
                tab.page.emulate_media(color_scheme=LOOKS[look][0])
                tab.page.set_viewport_size(LOOKS[look][1])
                tab.page.screenshot(path=folder / f"{name}-{look}.png")

        for name, (path, _) in PAGES.items():
            if path.count("/") == 1:
                take(f"empty-{name}", path)
        with shop(cluster, Api(cluster.console().url), cluster.bootstrap_servers):
            for name, (path, text) in [*PAGES.items()][::-1]:
                take(f"busy-{name}", path, text)
            take("busy-playground", "/simulation", "Node 1")
            cluster.leader("orders").kill()
            take("busy-failover", "/topics/orders", "Writes go on")
            take("busy-degraded", "/", "degraded", "left the ISR")
            tab.go("/topics/orders").click("Produce")
            take("dialog")
    assert tab.problems == []


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), sys.argv[2:] or list(LOOKS))
