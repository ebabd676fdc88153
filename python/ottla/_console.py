"""The web console of a cluster or a simulation in this process."""

from __future__ import annotations

import html


class Console:
    """The web console of a `Cluster` or a `Simulation`. A notebook shows it in its cell, and a browser opens its `url`.

    It is on loopback, so the browser must run on this machine. It serves until its cluster closes, or as long as its
    simulation or this object exists.

    url      its address. It has a token: whoever knows it can do what a client can, and kill nodes
    height   of its frame in a notebook, in pixels

    >>> with ottla.Cluster(nodes=3) as cluster:
    ...     print(cluster.console().url)
    http://127.0.0.1:.../#/?link=...
    """

    def __init__(self, owner: object, url: str, height: int) -> None:
        if not isinstance(height, int) or height <= 0:
            raise ValueError(f"height: expects a number of pixels, not {height!r}")
        self._owner = owner  # whose end would close the port
        self.url = url
        self.height = height

    def open(self) -> None:
        """Opens it in the default browser."""
        import webbrowser

        webbrowser.open(self.url)

    def _repr_html_(self) -> str:
        url = html.escape(self.url)
        return (
            f'<iframe src="{url}" title="Ottla\'s console" width="100%" height="{self.height}" allow="clipboard-write" '
            f'style="border: 1px solid #8884; border-radius: 8px"></iframe>'
            f'<a href="{url}" target="_blank" rel="noopener">Open the console in a tab of its own</a>'
        )

    def __repr__(self) -> str:
        return f"<ottla.Console at {self.url}>"
