# The manual that `./dev docs` serves. hooks.py adds the navigation and the search.
site_name: qvt
docs_dir: ../../docs
site_dir: ../../build/manual/site
use_directory_urls: false
strict: true # a broken link ends the build
hooks: [hooks.py]

# The search of MkDocs finds only whole sections, and reads a pasted `--flag` or `error: text` as its own syntax.
plugins: []
theme:
  name: null
  custom_dir: theme
  static_templates: [404.html, search.html]
