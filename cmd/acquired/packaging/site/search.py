"""A MkDocs hook that adapts the theme's search to the manual. ranking.js is the browser's part."""

import json
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig


def on_post_build(config: MkDocsConfig) -> None:
    site = Path(config.site_dir)
    index_text_once(site / "search/search_index.json")
    [worker] = site.glob("assets/javascripts/workers/search.*.js")
    ranking = Path(__file__).with_name("ranking.js").read_text("utf-8")
    worker.write_text(ranking + worker.read_text("utf-8"), "utf-8")


def index_text_once(path: Path) -> None:
    """Halves the index, which has each text twice: under its page, and under its section."""
    index = json.loads(path.read_text("utf-8"))
    entries = index["docs"]
    for entry, following in zip(entries, entries[1:]):
        if following["location"].startswith(entry["location"] + "#"):
            # The theme shows a page's first section as the page itself.
            entry["title"] = following["title"]
            entry["text"] = following["text"]
    path.write_text(json.dumps(index, separators=(",", ":")), "utf-8")
