"""MkDocs hooks that make pages written for a Git host work as a site."""

import os
import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import Files
from mkdocs.structure.pages import Page

INDEX = "docs/README.md"
# The manual's index is the home page, so the project's README needs another name.
RENAMED = {INDEX: "index.html", "README.md": "about.html"}

RELATIVE_LINK = re.compile(r"\[([^\[\]]+)\]\(([^)#:\s]+)\)")
LIST_MARKER = re.compile(r"- |\d+\. ")
TABLE_CELL = re.compile(r"<td>.*?</td>")


def on_config(config: MkDocsConfig) -> MkDocsConfig:
    source = Path(config.docs_dir)
    for page in sorted(source.rglob("*.md")):
        link_to_directory_indexes(page)
    config.nav = navigation(source)
    config.mdx_configs.setdefault("toc", {})["slugify"] = anchor
    return config


def on_files(files: Files, config: MkDocsConfig) -> Files:
    for path, name in RENAMED.items():
        file = files.get_file_from_path(path)
        file.dest_uri = name
        file.url = name
        file.abs_dest_path = os.path.join(config.site_dir, name)
    return files


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    """Indents the content of list items by four spaces, without which Python-Markdown ends the list."""
    lines = []
    padding = ""
    in_code = False
    for line in markdown.split("\n"):
        if line.startswith("```"):
            in_code = not in_code
        if line.startswith(" "):
            line = padding + line
        elif line:
            marker = None if in_code else LIST_MARKER.match(line)
            padding = " " * (4 - len(marker[0])) if marker else ""
        lines.append(line)
    return "\n".join(lines)


def on_page_content(html: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    """Unescapes the bars in a table's code spans, which Python-Markdown leaves escaped."""
    return TABLE_CELL.sub(lambda cell: cell[0].replace("\\|", "|"), html)


def anchor(heading: str, separator: str) -> str:
    """Returns the anchor that Git hosts give a heading."""
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", separator)


def link_to_directory_indexes(page: Path) -> None:
    """Points each link to a directory at its README.md, and creates that if it is missing."""

    def replace(link: re.Match[str]) -> str:
        label, target = link.groups()
        directory = (page.parent / target).resolve()
        if not directory.is_dir():
            return link[0]
        if not (directory / "README.md").exists():
            write_listing(directory, label)
        return f"[{label}]({target.rstrip('/')}/README.md)"

    page.write_text(RELATIVE_LINK.sub(replace, page.read_text("utf-8")), "utf-8")


def write_listing(directory: Path, title: str) -> None:
    lines = [f"# {title[0].upper()}{title[1:]}", ""]
    for file in sorted(directory.rglob("*")):
        if not file.is_file():
            continue
        path = file.relative_to(directory).as_posix()
        label = f"`{path}`"
        if file.suffix == ".md":
            label = file.read_text("utf-8").partition("\n")[0].removeprefix("# ")
        lines.append(f"- [{label}]({path})")
    (directory / "README.md").write_text("\n".join(lines) + "\n", "utf-8")


def navigation(source: Path) -> list[dict[str, str | list[dict[str, str]]]]:
    """Returns a section for each heading of the index, with the pages that it links to."""
    sections: list[dict[str, str | list[dict[str, str]]]] = [{"Contents": INDEX}]
    for section in (source / INDEX).read_text("utf-8").split("\n## ")[1:]:
        heading, _, text = section.partition("\n")
        pages = []
        for label, target in RELATIVE_LINK.findall(text):
            pages.append({label: os.path.normpath(f"docs/{target}")})
        sections.append({heading: pages})
    return sections
