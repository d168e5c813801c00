# `make docs` builds the manual as a static site. packaging/site/hooks.py adds the pages, and takes the navigation from docs/README.md.
site_name: etcd-swift
site_dir: .build-docs/site
docs_dir: packaging/site/static
hooks: [packaging/site/hooks.py]

strict: true
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  # Web fonts would need the network.
  font: false
  icon: {logo: material/database}
  features: [content.code.copy, navigation.footer, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: material/weather-night, name: Switch to dark mode}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: material/weather-sunny, name: Switch to light mode}
extra_css: [site.css]

markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  # Keeps the number with which a list starts.
  - sane_lists
  - toc:
      permalink: true

plugins:
  - offline
  - search:
      separator: '[\s\-_,:;=/()\[\]{}"?]+|\.(?!\d)|&\w+;'
      # With the default of 1000, one word of a query in a heading outweighs all of them in the text.
      fields: {title: {boost: 10}, tags: {boost: 30}}

extra:
  # These load before the theme's script. Without one named iframe-worker, the offline plugin adds one from a CDN.
  polyfills: [iframe-worker.js, search-query.js]
  # The weight of these pages in search results, where a guide has 1.
  search_boosts:
    docs/internals/*: 0.3
    ARCHITECTURE.md: 0.3
    HACKING.md: 0.5
    CHANGELOG.md: 0.3
    docs/api.md: 0.3
    docs/metrics.md: 0.5
