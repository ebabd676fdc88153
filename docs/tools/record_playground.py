"""Plays the lesson on acks in Chromium, and saves it as the README's animation. `make docs-animation` runs this."""

import io
import pathlib
import sys

import ottla
from PIL import Image

ROOT = pathlib.Path(__file__).parents[2]
sys.path += [str(ROOT / "bindings-tests"), str(ROOT / "bindings-tests/console")]

from consoles import Tab, chromium  # noqa: E402

FRAME_MS, PAUSE_MS = 100, 2500
FRAMES_MAX = 1000


def record():
    """The browser's clock advances only between two frames, so the load of this machine does not show."""
    with chromium() as browser, ottla.Cluster() as cluster:
        tab = Tab(browser, cluster.console().url, viewport={"width": 1180, "height": 1000})
        page = tab.page
        page.clock.install(time=0)
        tab.go("/simulation?lesson=acks")
        player = page.locator(".player[aria-busy=false]")
        player.locator(".stage").wait_for()
        page.clock.pause_at(600)
        area = player.bounding_box()
        frames = [page.screenshot(clip=area)]
        player.get_by_role("button", name="Play", exact=True).dispatch_event("click")
        while player.get_attribute("data-at") is None:
            assert len(frames) < FRAMES_MAX, "the lesson does not end"
            page.clock.run_for(FRAME_MS)
            frames.append(page.screenshot(clip=area))
    assert tab.problems == []
    return [Image.open(io.BytesIO(frame)).convert("RGB") for frame in frames]


def save(frames, path):
    """With one palette and no dithering, a frame stores only the pixels that have changed."""
    samples = frames[:: len(frames) // 12]
    width, height = frames[0].size
    sheet = Image.new("RGB", (width, height * len(samples)))
    for place, frame in enumerate(samples):
        sheet.paste(frame, (0, height * place))
    palette = sheet.quantize(95, Image.Quantize.MAXCOVERAGE)
    first, *rest = (frame.quantize(palette=palette, dither=Image.Dither.NONE) for frame in frames)
    durations = [PAUSE_MS, *[FRAME_MS] * (len(rest) - 1), 2 * PAUSE_MS]
    first.save(path, save_all=True, append_images=rest, duration=durations, loop=0, optimize=True)
    print(f"wrote {path.relative_to(ROOT)}: {sum(durations) / 1000:.0f} s, {path.stat().st_size // 1000} kB")


if __name__ == "__main__":
    save(record(), ROOT / "docs/playground.gif")
