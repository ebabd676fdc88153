# `make docs` builds the site from this file. hooks.py adds the pages that lie outside docs/.
site_name: Ottla
site_description: A Kafka-compatible broker cluster, as a program and as a library for Python and C
site_url: !ENV OTTLA_SITE_URL
docs_dir: ..
site_dir: ../../build/site
exclude_docs: /tools/
use_directory_urls: false  # so that the built pages also open from the disk
dev_addr: 127.0.0.1:8000
hooks: [hooks.py, playground.py]
watch: [../../notebooks, ../../python/ottla]

strict: true
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

extra:
  generator: false
  repository_url: !ENV OTTLA_REPOSITORY_URL  # links to source files lead there; without it they are plain text
  lab: !ENV OTTLA_LAB  # the folder with lab.wasm; without it the playground's page only says how to build it
  revision: !ENV [OTTLA_REVISION, main]

theme:
  name: material
  custom_dir: theme
  font: false
  logo: assets/logo.svg
  favicon: assets/logo.svg
  features:
    - content.code.copy
    - navigation.footer
    - navigation.tabs
    - navigation.tabs.sticky
    - search.highlight
    - toc.follow
  palette:
    - media: (prefers-color-scheme)
      toggle: {icon: material/brightness-auto, name: Switch to light mode}
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: custom
      accent: custom
      toggle: {icon: material/brightness-7, name: Switch to dark mode}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: custom
      accent: custom
      toggle: {icon: material/brightness-4, name: Follow the system}
extra_css: [assets/site.css]

markdown_extensions:
  - md_in_html
  - tables
  - toc:
      permalink: true
      toc_depth: 3
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}  # the anchors that GitHub makes
  - pymdownx.highlight
  - pymdownx.quotes: {callouts: true}
  - pymdownx.superfences:
      custom_fences:
        - {name: mermaid, class: mermaid, format: !!python/name:pymdownx.superfences.fence_code_format ""}

plugins:
  - search:
      # Names such as log.retention.ms and NOT_LEADER_OR_FOLLOWER stay one word, and are found by their beginning.
      # Split into common words, they would match many pages better than their own entry.
      separator: '[\s\-,:;!?=\[\](){}"`/]+|\.(?![a-z\d])|&[lg]t;'
  - mkdocstrings:
      handlers:
        python:
          paths: [../../python]
          options:
            allow_inspection: false  # reads the sources, so the site needs no C++ build
            docstring_style: null
            extensions: [docstrings.py]
            filters: ["!^_"]
            line_length: 80
            members_order: source
            separate_signature: true
            show_bases: false
            show_overloads: false
            show_root_heading: true
            show_signature_annotations: true
            show_source: false
            signature_crossrefs: true

nav:
  - Home: README.md
  - Playground: playground/README.md
  - Start:
      - start/install.md
      - start/python.md
      - start/pytest.md
      - start/testcontainers.md
      - start/jvm.md
      - start/go.md
      - start/node.md
      - start/c.md
      - start/shell.md
  - Guides:
      - guides/testing.md
      - guides/faults.md
      - guides/recipes.md
      - guides/producing-and-consuming.md
      - guides/consumer-groups.md
      - guides/queues.md
      - guides/exactly-once.md
      - guides/asyncio.md
      - guides/data-frames.md
      - guides/sql.md
      - guides/connectors.md
      - guides/tiered-storage.md
      - guides/schemas.md
      - guides/schemas-in-the-shell.md
      - guides/schema-validation.md
      - guides/embedding.md
      - guides/playground.md
      - guides/simulation.md
      - guides/from-apache-kafka.md
      - guides/from-confluent-kafka.md
      - guides/from-kcat-and-rpk.md
      - guides/streams-and-connect.md
      - guides/flink.md
  - Notebooks: []  # hooks.py lists the files of notebooks/ here
  - Operating:
      - operating/clusters.md
      - operating/containers.md
      - operating/kubernetes.md
      - operating/systemd.md
      - operating/balancing.md
      - operating/large-clusters.md
      - operating/sizing.md
      - operating/configuration.md
      - operating/security.md
      - operating/oauth.md
      - operating/audit.md
      - operating/ca-rotation.md
      - operating/quotas.md
      - operating/durability.md
      - operating/console.md
      - operating/groups.md
      - operating/monitoring.md
      - operating/runbook.md
      - operating/upgrades.md
      - operating/memory.md
      - operating/limits.md
      - operating/failures.md
      - operating/quorum-recovery.md
      - operating/backups.md
      - operating/standby.md
      - operating/inspecting.md
      - operating/reports.md
      - operating/sql-workers.md
  - Reference:
      - Python API:
          - Overview: reference/python.md
          - reference/python/cluster.md
          - reference/python/faults.md
          - reference/python/connection.md
          - reference/python/admin.md
          - reference/python/copies.md
          - reference/python/schemas.md
          - reference/python/consumers.md
          - reference/python/queues.md
          - reference/python/transactions.md
          - reference/python/sql.md
          - reference/python/connectors.md
          - reference/python/errors.md
          - reference/python/aio.md
          - reference/python/simulation.md
          - reference/python/plot.md
          - reference/python/pytest.md
      - reference/c.md
      - reference/stability.md
      - reference/cli.md
      - reference/sql.md
      - reference/ksqldb.md
      - reference/connectors.md
      - reference/settings.md
      - reference/admin.md
      - reference/faults.md
      - reference/test-process.md
      - reference/fault-tools.md
      - reference/console-api.md
      - reference/errors.md
      - reference/problems.md
      - reference/metrics.md
      - reference/jmx.md
      - reference/acls.md
      - reference/apis.md
      - reference/schema-registry.md
      - reference/json-schema.md
      - reference/protobuf.md
      - reference/clients.md
      - reference/kafka-tests.md
      - reference/differences.md
      - reference/comparison.md
      - changelog.md
  - Internals:
      - architecture.md
      - internals/replication.md
      - internals/journal.md
      - internals/quorum.md
      - internals/tiering.md
      - internals/gray-failures.md
      - internals/self-checks.md
      - internals/share-groups.md
      - internals/schema-registry.md
      - internals/sql.md
      - internals/connectors.md
      - internals/lake-maintenance.md
      - internals/mirror.md
      - internals/archive-format.md
      - internals/log-format.md
      - internals/background-work.md
      - internals/network-threads.md
      - internals/record-format.md
      - internals/compatibility.md
      - internals/macos.md
      - internals/testing.md
      - internals/simulator.md
      - internals/simulator-tables.md
      - internals/simulation-commands.md
      - internals/playground.md
      - internals/lessons.md
      - internals/benchmark.md
      - internals/benchmark/report.md
      - internals/threads-benchmark/report.md
      - internals/scale/report.md
      - internals/registry/report.md
      - internals/mirror/report.md
      - internals/sql-benchmark/report.md
      - internals/connectors-benchmark/report.md
      - internals/queues-benchmark/report.md
      - internals/tiering-benchmark/report.md
      - internals/decisions.md
      - internals/code-map.md
      - internals/glossary.md
      - contributing.md
      - internals/writing-docs.md
      - internals/releasing.md
      - Security policy: security.md
