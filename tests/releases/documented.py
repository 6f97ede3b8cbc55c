"""Freezes what the user docs of a release show: its names, and its programs in Rust. Part of freeze.py."""

import re
import shutil
from collections.abc import Iterator
from pathlib import Path

from members import HERE

FOLDER = HERE / "documented"
LIBRARY = Path("crates/tidings")
# They also name what earlier releases had.
UPGRADE_NOTES = "upgrade-notes.md"
# These kinds of names come from `--help`, or from the plan.
ALWAYS_SHOWN = ("calls", "commands", "control", "flags", "routes", "variables")
RUST_BLOCK = re.compile(r"^```(?:rust(?:,no_run)?)?\n.*?^```\n", re.DOTALL | re.MULTILINE)
# A page may show some lines without a program around them.
AROUND_FRAGMENT = """```rust
# #[tokio::main(flavor = "current_thread")]
# async fn main() -> Result<(), Box<dyn std::error::Error>> {{
# let cluster = tidings::test_cluster::TestCluster::start(["a"]).await?;
# let registry = cluster.member("a");
# let _cache = registry.register(tidings::Instance::on_port("cache", 1)?).await?;
{code}# Ok(())
# }}
```
"""


class UserDocs:
    """The README, `docs` without the design notes, and the first page of the library's rustdoc."""

    def __init__(self, sources: Path) -> None:
        self.sources = sources
        pages = [page for page in sorted(sources.glob("docs/**/*.md")) if page.parent.name != "design"]
        pages = [sources / "README.md", *(page for page in pages if page.name != UPGRADE_NOTES)]
        self.pages = {str(page.relative_to(sources)): page.read_text() for page in pages}
        self.first_page, _ = next(doc_comments(sources / LIBRARY / "src/lib.rs"))
        # The reference marks a deprecated key with "Use `other`."
        self.text = re.sub(r".*\| Use `\w+`\. \|", "", "\n".join([*self.pages.values(), self.first_page]))

    def show(self, name: str) -> bool:
        """Whether a name stands as code, as a key in JSON, or as a part of a path."""
        word = re.escape(name)
        return bool(re.search(rf'(`|"|::|`[\w.\[\]]*\.){word}(`|"|::|[.{{(\[])', self.text))

    def show_fact(self, fact: str) -> bool:
        kind, _, rest = fact.partition(": ")
        words = rest.split(" ")
        if kind in ALWAYS_SHOWN:
            return True
        if kind in ("metrics", "labels", "simulator"):
            return self.show(words[0])
        path = words[-1] if kind == "JSON lines" else words[-2]
        keys = re.findall(r"\w+", path)
        return all(map(self.show, [words[0], *keys] if kind == "JSON lines" else keys))

    def rust_names(self) -> list[str]:
        """The items to which the guide to the library and the first page link, such as `Registry::lookup`."""
        links = re.findall(r"^\[`([\w:]+)`\]: ", self.pages["docs/reference/library.md"], re.MULTILINE)
        links += [target or name for name, target in re.findall(r"\[`([\w:]+)`\](?:\(([\w:]+)\))?", self.first_page)]
        return sorted(set(links) - {"guide"})

    def examples(self) -> set[Path]:
        """The library's examples that the pages show, or to which they refer."""
        return {self.sources / LIBRARY / name for name in re.findall(r"examples/[\w-]+\.rs", self.text)}

    def rust_programs(self) -> Iterator[tuple[str, str]]:
        """The code blocks of the pages, and those in the rustdoc of the items that they name, each with its origin."""
        for name, page in self.pages.items():
            for block in re.findall(r"^```rust.*?^```\n", page, re.DOTALL | re.MULTILINE):
                code = block.partition("\n")[2].removesuffix("```\n")
                if not any(code in example.read_text() for example in self.examples()):
                    yield name, block if "fn main" in code else AROUND_FRAGMENT.format(code=code)
        for file in sorted((self.sources / LIBRARY / "src").rglob("*.rs")):
            for comment, item in doc_comments(file):
                if item == "lib" or self.show(item):
                    blocks = re.findall(r"^```.*?^```\n", comment, re.DOTALL | re.MULTILINE)
                    yield from ((f"rustdoc of `{item}`", block) for block in blocks if RUST_BLOCK.match(block))


def doc_comments(file: Path) -> Iterator[tuple[str, str]]:
    """Each doc comment of a file, with the name of its module or item."""
    module = file.parent.name if file.stem == "mod" else file.stem
    for lines, mark, item in re.findall(r"((?:^ *//([/!]).*\n)+)(?: *#\[.*\n)*(.*)", file.read_text(), re.MULTILINE):
        named = re.search(r"\b(?:fn|struct|enum|trait|type) (\w+)", item)
        if mark == "!" or named:
            yield re.sub(r"(?m)^ *//[/!] ?", "", lines), named[1] if named and mark == "/" else module


def imports(names: list[str]) -> str:
    """A program that imports the type or the module of each name."""
    paths = sorted({re.sub(r"([A-Z]\w*)::.*", r"\1", name) for name in names})
    lines = "".join(f"use names::{path} as _;\n" for path in paths)
    return f"```rust\nmod names {{ pub use tidings::{{registry::*, select::*, *}}; }}\n{lines}fn main() {{}}\n```\n"


def freeze_documented(sources: Path) -> None:
    """Keeps only the documented lines of names.txt, which the tests have written, and adds the Rust."""
    docs = UserDocs(sources)
    facts = sorted(filter(docs.show_fact, set((FOLDER / "names.txt").read_text().splitlines())))
    (FOLDER / "names.txt").write_text("".join(f"{fact}\n" for fact in facts))
    (FOLDER / "rust-names.txt").write_text("".join(f"{name}\n" for name in docs.rust_names()))
    programs = [("rust-names.txt", imports(docs.rust_names())), *docs.rust_programs()]
    (FOLDER / "programs.md").write_text("\n".join(f"From {origin}:\n\n{block}" for origin, block in programs))
    for example in docs.examples():
        shutil.copy(example, FOLDER)
