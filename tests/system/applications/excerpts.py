"""Checks that the code in the guide for each language is a part of an application that runs here."""

import re

from tools import HERE, ROOT

# The name of a guide and of its folder here, the language of its code blocks, and the ending of their files.
KINDS = [("go", "go", "go"), ("java", "java", "java"), ("java", "properties", "properties"), ("python", "python", "py")]
PAGES = {"python": "python-at-an-agent"}


def stray_blocks() -> list[str]:
    found = []
    for guide, language, ending in KINDS:
        page = f"docs/interfaces/{PAGES.get(guide, guide)}.md"
        sources = [without_indentation(file.read_text()) for file in (HERE / guide).rglob(f"*.{ending}")]
        for block in re.findall(f"(?ms)^```{language}\n(.*?)^```", (ROOT / page).read_text()):
            if not any(without_indentation(block) in source for source in sources):
                found.append(f"{page}: no application has the block that begins with: {block.splitlines()[0]}")
    return found


def without_indentation(code: str) -> str:
    return "\n".join(line.strip() for line in code.splitlines())
