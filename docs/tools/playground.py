"""Puts the playground into the site, in place of the page that says how to build it.

`make docs-playground` names the folder with lab.wasm in OTTLA_LAB. Without it, that page stays.
"""

import json
import pathlib
import re

import jinja2
from mkdocs.structure.files import File

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE = "playground/README.md"
HOST = ROOT / "cluster/playground/web"
CONSOLE = ROOT / "cluster/server/console/web"


def on_files(files, config):
    if not config.extra["lab"]:
        return
    sources = {
        HOST: ("*.js", "*.css"),
        CONSOLE: ("dom.js", "base.css", "playground/**/*.*"),
        ROOT / config.extra["lab"]: ("lab.js", "lab.wasm"),
    }
    for folder, patterns in sources.items():
        for pattern in patterns:
            paths = sorted(folder.glob(pattern))
            if not paths:
                raise FileNotFoundError(f"the playground needs {folder / pattern}")
            for path in paths:
                files.append(File.generated(config, f"playground/{path.relative_to(folder)}", abs_src_path=str(path)))


def on_page_content(html, page, config, files):
    """Lets other pages link to a lesson, and makes a link to an unknown one fail the build."""
    if page.file.src_uri == PAGE:
        lessons = json.loads((CONSOLE / "playground/lessons.json").read_text())["lessons"]
        page.present_anchor_ids |= {f"lesson={lesson['id']}" for lesson in lessons}


def on_post_page(text, page, config):
    if page.file.src_uri != PAGE or not config.extra["lab"]:
        return text
    version = re.search(r"project\(ottla VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
    template = jinja2.Template((HOST / "index.html").read_text())
    return template.render(version=version, repository_url=config.extra["repository_url"])
