# Zensical's settings. stage.py adds the navigation, and writes the result to build/site/.
site_name: gossip-price
site_dir: html
extra_css: [assets/site.css]
theme:
  font: false # the site loads nothing from other hosts
  features: [navigation.tabs, navigation.indexes, navigation.footer, content.code.copy]
# Only the syntax that GitHub also renders.
markdown_extensions:
  - tables
  - toc: {permalink: true, toc_depth: 3}
  - pymdownx.highlight
  - pymdownx.superfences:
      custom_fences: [{name: mermaid, class: mermaid}]
plugins:
  - search
  - mkdocstrings:
      handlers:
        python:
          paths: [../../node]
          options:
            docstring_section_style: list
            filters: ["!^_"]
            inherited_members: true
            members_order: source
            merge_init_into_class: true
            separate_signature: true
            show_bases: false
            show_if_no_docstring: true
            show_root_heading: true
            show_signature_annotations: true
            show_source: false
