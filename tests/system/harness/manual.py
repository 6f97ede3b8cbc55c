"""Reads the examples of the manual."""

from harness.packages import ROOT


def block(page: str, heading: str, language: str, number: int = 1) -> str:
    """A code block of this language below a heading, by default the first."""
    section = (ROOT / page).read_text().split(f"\n## {heading}\n")[1]
    return section.split(f"```{language}\n")[number].split("```")[0]
