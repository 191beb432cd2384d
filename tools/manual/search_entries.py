"""Divides a page into the entries that theme/search.js finds: its sections, and each symptom in a table of symptoms."""

from collections.abc import Iterator
from pathlib import Path

from manual.pages import DOCS, Document, plain_text
from markdown_it.token import Token

TROUBLESHOOTING = DOCS / "troubleshooting.md"
SYMPTOM_WORDS = Path(__file__).with_name("symptom_words.txt")
HEADING_TOKENS = 3  # its start, its text and its end


def texts_of(tokens: list[Token]) -> list[str]:
    """Returns the text of each paragraph, cell and block of code."""
    return [plain_text(token) or token.content for token in tokens if token.type in ("inline", "fence")]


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
    """It also gives each row of symptoms an anchor. Call it before the page's links are changed for the site."""
    has_symptoms = document.path == TROUBLESHOOTING

    for section in document.sections[1:]:
        body = section.tokens[HEADING_TOKENS:]
        rest, rows = split_off_rows(body) if has_symptoms else (body, [])
        yield {
            "url": f"{url}#{section.anchor}",
            "place": document.title,
            "title": section.title,
            "texts": texts_of(rest),
            "related": [text for row in rows for text in texts_of(row)],
            "isSymptom": has_symptoms,
        }

        for row in rows:
            symptom, *answer = texts_of(row)
            yield {
                "url": f"{url}#{document.add_anchor(row[0], symptom)}",
                "place": f"{document.title} › {section.title}",
                "title": symptom,
                "texts": [" ".join(answer)],
                "related": list(linked_texts(document, row, documents)),
                "isSymptom": True,
            }


def add_symptom_words(entries: list[dict]) -> list[str]:
    """Adds the words of symptom_words.txt to the symptoms. Returns an error for each line that fits none, or several."""
    faults = []
    for number, line in enumerate(SYMPTOM_WORDS.read_text().splitlines(), start=1):
        if not line or line.startswith("#"):
            continue

        start, _, words = line.partition(" | ")
        matches = [entry for entry in entries if entry["isSymptom"] and entry["title"].startswith(start)]
        if len(matches) == 1:
            matches[0]["otherWords"] = words
        else:
            faults.append(f'{SYMPTOM_WORDS.name}:{number}: {len(matches)} symptoms begin with "{start}", but one must')
    return faults
