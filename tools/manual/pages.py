"""Reads the manual, and every file of the repository that its links lead to.

The pages are written for viewers such as GitHub, which follow CommonMark. The parser of MkDocs does not: it needs
deeper indents and more blank lines in lists, and gives headings other anchors. So markdown-it parses the pages.
"""

import os
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import unquote, urlsplit

import pygments
from lint.references import new_anchor
from markdown_it import MarkdownIt
from markdown_it.token import Token
from pygments.formatters import HtmlFormatter
from pygments.lexers import get_lexer_by_name
from pygments.util import ClassNotFound

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
INDEX = DOCS / "README.md"
IMAGES = (".png", ".svg")
ADDRESS_ATTRIBUTES = {"link_open": "href", "image": "src"}


def highlight(code: str, language: str, _attributes: str) -> str:
    """An empty result makes markdown-it show the code without colours."""
    try:
        return pygments.highlight(code, get_lexer_by_name(language), HtmlFormatter(nowrap=True))
    except ClassNotFound:
        return ""


# Within a line, text such as <owner> is a placeholder, and not a tag.
PARSER = MarkdownIt("commonmark", {"highlight": highlight}).enable("table").disable("html_inline")


def site_name(path: Path) -> str:
    """The name by which MkDocs knows a file or a folder. All but images become pages."""
    name = str(path.relative_to(DOCS)) if path.is_relative_to(DOCS) else f"repository/{path.relative_to(ROOT)}"
    return name if path.suffix in (".md", *IMAGES) else f"{name}.md"


def read_as_markdown(path: Path) -> str:
    """A folder becomes a list of its files, and a source file becomes a block of code."""
    if path.suffix == ".md":
        return path.read_text(encoding="utf-8")

    heading = f"# `{path.relative_to(ROOT)}`\n\n"
    if path.is_dir():
        names = sorted(file.name for file in path.glob("[!.]*") if file.is_file())
        return heading + "".join(f"- [`{name}`]({path.name}/{name})\n" for name in names)

    code = path.read_text(encoding="utf-8", errors="replace").rstrip()
    return f"{heading}``````{path.suffix[1:]}\n{code}\n``````\n"


def plain_text(inline: Token) -> str:
    return "".join(" " if part.type == "softbreak" else part.content for part in inline.children or [])


class Link:
    """A link or an image that leads to a path. A folder stands for its README, if it has one."""

    def __init__(self, origin: Path, token: Token) -> None:
        self.token = token
        self.attribute = ADDRESS_ATTRIBUTES[token.type]
        self.address = str(token.attrs[self.attribute])

        name, _, self.anchor = unquote(self.address).partition("#")
        self.path = Path(os.path.normpath(origin.parent / name)) if name else origin
        if (self.path / "README.md").is_file():
            self.path /= "README.md"

    def is_in_repository(self) -> bool:
        return self.path.is_relative_to(ROOT) and self.path.exists()

    def point_at(self, url: str) -> None:
        self.token.attrSet(self.attribute, f"{url}#{self.anchor}" if self.anchor else url)


class Section:
    """A heading, and all up to the next heading."""

    def __init__(self, level: int, title: str, anchor: str) -> None:
        self.level = level
        self.title = title
        self.anchor = anchor
        self.tokens: list[Token] = []
        self.links: list[Link] = []


class Document:
    def __init__(self, path: Path) -> None:
        self.path = path
        self.tokens = PARSER.parse(read_as_markdown(path))
        self.anchors: set[str] = set()
        self.sections = [Section(0, path.name, "")]  # for what stands before the first heading

        for token, following in zip(self.tokens, [*self.tokens[1:], None]):
            if token.type == "heading_open" and following:
                anchor = self.add_anchor(token, following.content)
                self.sections.append(Section(int(token.tag[1]), plain_text(following), anchor))
            self.sections[-1].tokens.append(token)
            self.sections[-1].links.extend(self.find_links(token))

        self.title = next((section.title for section in self.sections if section.level == 1), path.name)
        self.links = [link for section in self.sections for link in section.links]

    def add_anchor(self, token: Token, text: str) -> str:
        anchor = new_anchor(text, self.anchors)
        self.anchors.add(anchor)
        token.attrSet("id", anchor)
        return anchor

    def find_links(self, token: Token) -> Iterator[Link]:
        links = (Link(self.path, part) for part in token.children or [] if part.type in ADDRESS_ATTRIBUTES)
        return (link for link in links if not urlsplit(link.address).scheme)

    def html(self) -> str:
        return PARSER.renderer.render(self.tokens, PARSER.options, {})


def read_documents() -> dict[Path, Document]:
    documents: dict[Path, Document] = {}
    unread = sorted(DOCS.rglob("*.md"))
    while unread:
        path = unread.pop()
        if path not in documents and path.suffix not in IMAGES:
            documents[path] = Document(path)
            unread += [link.path for link in documents[path].links if link.is_in_repository()]
    return documents


def find_broken_links(documents: dict[Path, Document]) -> Iterator[str]:
    for path, document in documents.items():
        for link in document.links:
            if not link.is_in_repository():
                yield f"{path.relative_to(ROOT)}: {link.address} is not there"
            elif link.anchor and link.path in documents and link.anchor not in documents[link.path].anchors:
                yield f"{path.relative_to(ROOT)}: {link.address} names no section"
