"""Divides a page into the entries that theme/search.js finds: its sections, and each row that has a symptom or a task."""

from collections.abc import Iterator
from pathlib import Path

from manual.pages import DOCS, Document, plain_text
from markdown_it.token import Token

TROUBLESHOOTING = DOCS / "troubleshooting.md"
SYMPTOM_WORDS = Path(__file__).with_name("symptom_words.txt")
TASK_WORDS = Path(__file__).with_name("task_words.txt")
HEADING_TOKENS = 3  # its start, its text and its end


def kind_of(path: Path) -> str:
    """theme/ranking.js has a weight for each kind."""
    if path == TROUBLESHOOTING:
        return "symptom"
    if path.parent == DOCS / "tasks":
        return "task"
    if DOCS not in path.parents or DOCS / "internals" in path.parents:
        return "internal"
    return "reference"


def texts_of(tokens: list[Token]) -> list[str]:
    """Returns the text of each paragraph, cell and block of code."""
    return [plain_text(token) or token.content for token in tokens if token.type in ("inline", "fence")]


def has_table_of_tasks(tokens: list[Token]) -> bool:
    """Such a table has a column named "to"."""
    return any(token.type == "th_open" and text.content == "to" for token, text in zip(tokens, tokens[1:]))


def split_off_rows(tokens: list[Token]) -> tuple[list[Token], list[list[Token]]]:
    """Returns the tokens outside rows, and the tokens of each row below a table's head."""
    rest: list[Token] = []
    rows: list[list[Token]] = []
    current = rest
    for token in tokens:
        if token.type == "tr_open":
            current = []
            rows.append(current)
        elif token.type == "tr_close":
            current = rest
        current.append(token)
    return rest, [row for row in rows if row[1].type == "td_open"]


def linked_texts(document: Document, tokens: list[Token], documents: dict[Path, Document]) -> Iterator[str]:
    """Returns the sections that these tokens link to. For a link to a whole page, that is the page's introduction."""
    for link in (link for token in tokens for link in document.find_links(token) if link.path in documents):
        for section in documents[link.path].sections:
            if section.anchor == link.anchor or (section.level == 1 and not link.anchor):
                yield from texts_of(section.tokens)


def make_entries(document: Document, url: str, documents: dict[Path, Document]) -> Iterator[dict]:
    """It also gives each row with an entry an anchor. Call it before the page's links are changed for the site."""
    kind = kind_of(document.path)

    for section in document.sections[1:]:
        body = section.tokens[HEADING_TOKENS:]
        has_rows = kind == "symptom" or has_table_of_tasks(body)
        rest, rows = split_off_rows(body) if has_rows else (body, [])
        yield {
            "url": f"{url}#{section.anchor}",
            "place": document.title,
            "title": section.title,
            "texts": texts_of(rest),
            "related": [text for row in rows for text in texts_of(row)],
            "kind": kind,
        }

        for row in rows:
            title, *answer = texts_of(row)
            yield {
                "url": f"{url}#{document.add_anchor(row[0], title)}",
                "place": f"{document.title} › {section.title}",
                "title": title,
                "texts": [" ".join(answer)],
                "related": list(linked_texts(document, row, documents)),
                "kind": kind,
            }


def read_other_words(path: Path) -> Iterator[tuple[str, str, str]]:
    """For each line, returns its place for an error message, the text before the bar, and the words."""
    for number, line in enumerate(path.read_text().splitlines(), start=1):
        if line and not line.startswith("#"):
            name, _, words = line.partition(" | ")
            yield f"{path.name}:{number}", name, words


def add_symptom_words(entries: list[dict]) -> list[str]:
    """Adds the words of symptom_words.txt to the symptoms. Returns an error for each line that fits none, or several."""
    faults = []
    for place, start, words in read_other_words(SYMPTOM_WORDS):
        matches = [entry for entry in entries if entry["kind"] == "symptom" and entry["title"].startswith(start)]
        if len(matches) == 1:
            matches[0]["otherWords"] = words
        else:
            faults.append(f'{place}: {len(matches)} symptoms begin with "{start}", but one must')
    return faults


def add_task_words(entries: list[dict]) -> list[str]:
    """Adds the words of task_words.txt to their entries. Returns an error for each line that names no entry."""
    by_address: dict[str, dict] = {}
    for entry in entries:
        page, _, anchor = entry["url"].partition(".html#")
        by_address.setdefault(page, entry)
        by_address[f"{page}#{anchor}"] = entry

    faults = []
    for place, address, words in read_other_words(TASK_WORDS):
        if address in by_address:
            by_address[address].update(kind="task", otherWords=words)
        else:
            faults.append(f"{place}: {address} names no section and no row")
    return faults
