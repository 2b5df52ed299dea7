# build.sh puts the documents into source/. pages.py derives the navigation from docs/README.md.
site_name: !ENV SITE_NAME
docs_dir: source
use_directory_urls: false
theme:
  name: material
  custom_dir: theme
  # The theme's fonts would come from another host.
  font: false
  features: [navigation.top]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default, primary: indigo}
    - {media: "(prefers-color-scheme: dark)", scheme: slate, primary: indigo}
extra:
  generator: false
extra_css: [site.css]
extra_javascript: [site.js]
markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc: {permalink: true}
plugins:
  - search:
      separator: '[\s\-.,:;/=|(){}\[\]]+'
hooks: [pages.py, search.py, verify.py]
