"""Divides a page into the entries that theme/search.js finds: its sections, and each symptom in a table of symptoms."""

from collections.abc import Iterator

from manual.pages import DOCS, Document, plain_text
from markdown_it.token import Token

TROUBLESHOOTING = DOCS / "troubleshooting.md"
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


def make_entries(document: Document, url: str) -> Iterator[dict]:
    """It also gives each row of symptoms an anchor, so call it before the page is rendered."""
    has_symptoms = document.path == TROUBLESHOOTING

    def entry(anchor: str, place: str, title: str, texts: list[str]) -> dict:
        return {"url": f"{url}#{anchor}", "place": place, "title": title, "texts": texts, "isSymptom": has_symptoms}

    for section in document.sections[1:]:
        body = section.tokens[HEADING_TOKENS:]
        rest, rows = split_off_rows(body) if has_symptoms else (body, [])
        yield entry(section.anchor, document.title, section.title, texts_of(rest))

        for row in rows:
            symptom, *answer = texts_of(row)
            anchor = document.add_anchor(row[0], symptom)
            yield entry(anchor, f"{document.title} › {section.title}", symptom, [" ".join(answer)])
