# `make format` and `make lint` run these hooks. To have Git run them: build/lint-env/bin/pre-commit install
repos:
  - repo: local
    hooks:
      - id: clang-format
        name: clang-format
        language: system
        entry: clang-format-22 -i
        files: \.(c|cc|h|hpp)$
      - &ruff
        id: ruff-check
        name: ruff check
        language: python
        additional_dependencies: [ruff==0.17.9]
        entry: ruff check --fix
        types_or: [python, pyi]
      - <<: *ruff
        id: ruff-format
        name: ruff format
        entry: ruff format
      - id: prettier
        name: prettier, if `make test-ci` has fetched it
        language: system
        entry: sh -c '[ ! -x "$0" ] || "$0" --log-level warn --print-width 120 --write "$@"' build/kafka-clients/console/node_modules/.bin/prettier
        files: ^cluster/(server/console|playground)/web/.*\.(js|css)$
      - id: mutants
        name: every mutant still applies
        language: system
        entry: .ci/mutants --check
        pass_filenames: false
