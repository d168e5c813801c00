"""MkDocs hooks that build the site from the Markdown as it is written for GitHub. The site has the same layout as the repository."""

import html
import posixpath
import re
from collections import Counter
from fnmatch import fnmatch
from functools import partial
from pathlib import Path
from urllib.parse import quote

import mmdr
import yaml
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

ROOT = Path(__file__).resolve().parents[2]
KEYWORDS: dict[str, str] = yaml.safe_load(Path(__file__).with_name("keywords.yml").read_text(encoding="utf-8"))
LINK = re.compile(r"\[([^\[\]]+)\]\(([^)#:\s]+)(?:#[^)]*)?\)")
DIAGRAM_STYLE = """---
config: {theme: neutral, look: classic, layout: dagre, htmlLabels: false, themeVariables: {noteBkgColor: "#eee", noteTextColor: "#333"},
  flowchart: {wrappingWidth: 260}, themeCSS: "text, tspan { font-size: 12px !important }"}
---
"""
REDIRECT = '<!doctype html><script>location.replace("{0}" + location.hash)</script><a href="{0}">Continue</a>'


def on_config(config: MkDocsConfig) -> None:
    """Each item `- **Group:** links` in docs/README.md becomes a section of the navigation."""
    config.nav = [{"Overview": "README.md"}, {"Common tasks": "docs/README.md"}]
    for group, links in re.findall(r"^- \*\*(.+):\*\*(.*(?:\n .+)*)", (ROOT / "docs/README.md").read_text(encoding="utf-8"), re.MULTILINE):
        config.nav.append({group: [{title: posixpath.normpath(f"docs/{target}")} for title, target in LINK.findall(links)]})


def on_files(files: Files, config: MkDocsConfig) -> None:
    for path in sorted([*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.*")]):
        files.append(File(path.relative_to(ROOT).as_posix(), str(ROOT), config.site_dir, use_directory_urls=False))
    if missing := KEYWORDS.keys() - files.src_uris.keys():
        raise PluginError(f"keywords.yml names pages that do not exist: {', '.join(missing)}")
    # Alerts and messages point to addresses such as docs/alerts.md#etcdnoleader. A web server finds this index page there.
    for page in files.documentation_pages():
        files.append(File.generated(config, f"{page.src_uri}/index.html", content=REDIRECT.format("../" + posixpath.basename(page.dest_uri))))


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    def unlink_source(link: re.Match[str]) -> str:
        """The site does not contain the source tree, so a link into it becomes text with the path as its tooltip."""
        path = posixpath.normpath(f"{page.file.src_uri}/../{link[2]}")
        if path in files.src_uris or not (ROOT / path).exists():
            return link[0]
        return f'<abbr title="{path} in the source tree">{link[1]}</abbr>'

    page.meta["search"] = {"boost": boost for pattern, boost in config.extra["search_boosts"].items() if fnmatch(page.file.src_uri, pattern)}
    page.meta["tags"] = KEYWORDS.get(page.file.src_uri, "").split()
    config.mdx_configs["toc"]["slugify"] = partial(github_anchor, Counter())
    return re.sub(r"^```mermaid\n(.*?)^```", draw_diagram, LINK.sub(unlink_source, markdown), flags=re.MULTILINE | re.DOTALL)


def github_anchor(earlier: Counter[str], heading: str, separator: str) -> str:
    """Unlike MkDocs, GitHub keeps repeated hyphens, and numbers a repeated heading with a hyphen."""
    anchor = re.sub(r"[^\w -]", "", heading.lower()).replace(" ", separator)
    earlier[anchor] += 1
    return anchor if earlier[anchor] == 1 else f"{anchor}-{earlier[anchor] - 1}"


def draw_diagram(block: re.Match[str]) -> str:
    """Renders a Mermaid diagram now, because the theme would load its renderer from a CDN."""
    svg = mmdr.render(DIAGRAM_STYLE + block[1]).svg()
    return f'<div class="diagram"><img alt="{html.escape(block[1])}" src="data:image/svg+xml,{quote(svg)}"></div>'
