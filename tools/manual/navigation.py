"""Derives the navigation from the headings and links of docs/README.md."""

from pathlib import Path

from manual.pages import DOCS, INDEX, Document, Section, site_name


def folder_of(path: Path) -> str:
    return site_name(path).split("/")[0]


def pages_of(section: Section) -> list[Path]:
    return list(dict.fromkeys(link.path for link in section.links if link.is_in_repository()))


def choose_section(path: Path, index: Document) -> Section:
    """If several sections name a page, it goes into the one with the most pages of its folder."""
    candidates = [section for section in index.sections if path in pages_of(section)]
    return max(candidates, key=lambda section: sum(folder_of(other) == folder_of(path) for other in pages_of(section)))


def make_entry(path: Path, documents: dict[Path, Document]) -> dict:
    """The README of a folder of the manual brings the pages that it lists."""
    document = documents[path]
    if path.name != "README.md" or not path.is_relative_to(DOCS):
        return {document.title: site_name(path)}

    pages = [page for section in document.sections for page in pages_of(section) if page != path]
    entries = [make_entry(page, documents) for page in pages if page.parent == path.parent]
    return {document.title: [{"Overview": site_name(path)}, *entries]}


def make_navigation(documents: dict[Path, Document]) -> list[dict]:
    """Returns the setting `nav` of MkDocs."""
    index = documents[INDEX]
    top: list[dict] = [{index.title: site_name(INDEX)}]
    open_lists = {0: top, 1: top}  # by the level of their heading

    for section in index.sections:
        if section.level > 1:
            open_lists[section.level] = []
            open_lists[section.level - 1].append({section.title: open_lists[section.level]})

        for path in pages_of(section):
            if path in documents and path != INDEX and choose_section(path, index) is section:
                open_lists[section.level].append(make_entry(path, documents))
    return top
