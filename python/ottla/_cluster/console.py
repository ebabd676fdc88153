"""The web console of a cluster or a simulation in this process."""

from __future__ import annotations

import html
import os
import time

# Only the browser knows by which address it reaches Jupyter. An old output loads no page through the proxy by itself:
# another user's program may have the port by now, and its page would run with Jupyter's origin.
_USE_PROXY = """async (id, shownMs) => {
  const [frame, link, help] = document.getElementById(id).children;
  const direct = new URL(link.href);
  const base = JSON.parse(document.getElementById("jupyter-config-data")?.textContent ?? "{}").baseUrl ?? "/";
  const proxied = `${base}proxy/${direct.port}/`;
  const status = await fetch(`${proxied}icon.svg`).then((response) => response.status, () => 0);
  if (status === 200) {
    link.href = proxied + direct.hash;
    frame.remove();  // Chromium ignores a new address in a frame that it has blocked
    frame.src = link.href;
    if (Math.abs(Date.now() - shownMs) < 300000) link.before(frame);
  } else if (!["localhost", "127.0.0.1"].includes(location.hostname)) {
    frame.remove();
    help.open = true;
    for (const host of help.querySelectorAll("var")) host.textContent = location.hostname;
  }
}"""


class Console:
    """The web console of a `Cluster` or a `Simulation`. Open its `url` in a browser, or display a cluster's in a cell.

    Provisional: this API may change in a minor release.

    It listens only on loopback. If Jupyter runs on another machine, the console appears through jupyter-server-proxy,
    behind Jupyter's login; without that proxy, the cell explains what to do. It keeps serving until its cluster closes,
    or for as long as its simulation or this object exists.

    url      its address, including a token. Anyone who has the token can do whatever a client can, and can kill nodes
    height   the height of its frame in a notebook, in pixels. A simulation's console has no frame

    >>> with ottla.Cluster(nodes=3) as cluster:
    ...     print(cluster.console().url)
    http://127.0.0.1:.../#/?link=...
    """

    def __init__(self, owner: object, url: str, height: int | None) -> None:
        if height is not None and (not isinstance(height, int) or height <= 0):
            raise ValueError(f"height: expects a number of pixels, not {height!r}")
        self._owner = owner  # whose end would close the port
        self.url = url
        self.height = height

    def open(self) -> None:
        """Opens it in the default browser."""
        import webbrowser

        webbrowser.open(self.url)

    def _repr_html_(self) -> str | None:
        if self.height is None:
            return None
        url = html.escape(self.url)
        address = url.split("/")[2]
        port = address.rpartition(":")[2]
        element = f"ottla-console-{os.urandom(8).hex()}"
        return (
            f'<div id="{element}">'
            f'<iframe src="{url}" title="Ottla\'s console" width="100%" height="{self.height}" allow="clipboard-write" '
            f'style="border: 1px solid #8884; border-radius: 8px"></iframe>'
            f'<a href="{url}" target="_blank" rel="noopener">Open the console in a new tab</a>'
            "<details><summary>If Jupyter runs on another machine</summary>"
            "The console listens only on that machine's loopback. Either:<ul>"
            "<li>Run <code>pip install jupyter-server-proxy</code> in Jupyter's environment, and restart Jupyter. "
            'Open the cluster with the name in your address bar: <code>ottla.Cluster(ottla_http_host_names="'
            '<var>HOST</var>")</code>. The console then appears here, and needs your login to Jupyter.</li>'
            f"<li>Or run <code>ssh -N -L {port}:{address} <var>HOST</var></code> on your machine, "
            "and open the link above.</li></ul></details></div>"
            f'<script>({_USE_PROXY})("{element}", {time.time() * 1000:.0f})</script>'
        )

    def __repr__(self) -> str:
        return f"<ottla.Console at {self.url}>"
