"""What MkDocs calls while it builds the manual, in the order of the calls. Each warning fails the build."""

import json
import logging
import shutil
from pathlib import Path

from manual.navigation import make_navigation
from manual.pages import DOCS, ROOT, Document, find_broken_links, read_documents, site_name
from manual.search_entries import add_symptom_words, add_task_words, make_entries
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.nav import Navigation
from mkdocs.structure.pages import Page
from pygments.formatters import HtmlFormatter

LUNR = "/usr/share/javascript/lunr/lunr.js"

log = logging.getLogger("mkdocs.plugins.manual")
documents: dict[Path, Document] = {}
listed: set[Path] = set()  # the pages of the navigation, which the search covers
entries: list[dict] = []


def on_files(files: Files, config: MkDocsConfig) -> None:
    documents.update(read_documents())
    for fault in find_broken_links(documents):
        log.warning(fault)

    linked = {link.path for document in documents.values() for link in document.links if link.is_in_repository()}
    for path in sorted(linked):
        if site_name(path) not in files.src_uris:
            file = File(site_name(path), config.docs_dir, config.site_dir, config.use_directory_urls)
            file.abs_src_path = str(path)
            files.append(file)

    config.nav = make_navigation(documents)
    # MkDocs would print the name of each source file that is not in the navigation.
    logging.getLogger("mkdocs.structure.nav").setLevel(logging.WARNING)


def on_nav(navigation: Navigation, **_: object) -> None:
    listed.update(Path(page.file.abs_src_path) for page in navigation.pages)
    for path in sorted(set(DOCS.rglob("*.md")) - listed):
        log.warning(f"{path.relative_to(ROOT)}: the index does not list this page")


def on_page_read_source(**_: object) -> str:
    """MkDocs gets nothing to parse, because pages.py has parsed the page."""
    return ""


def on_page_content(_html: str, page: Page, files: Files, **_: object) -> str:
    document = documents[Path(page.file.abs_src_path)]
    page.meta["document"] = document
    if document.path in listed:
        entries.extend(make_entries(document, page.url, documents))

    for link in document.links:
        if link.is_in_repository():
            link.point_at(files.src_uris[site_name(link.path)].url_relative_to(page.file))
    return document.html()


def on_post_build(config: MkDocsConfig) -> None:
    for fault in add_symptom_words(entries) + add_task_words(entries):
        log.warning(fault)

    site = Path(config.site_dir)
    (site / "entries.json").write_text(json.dumps(entries))
    shutil.copyfile(LUNR, site / "lunr.js")
    (site / "code.css").write_text("\n".join(HtmlFormatter(style="xcode").get_token_style_defs("pre")))
