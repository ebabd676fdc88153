# Publishes the site with the playground. In the repository's settings, the source of Pages must be "GitHub Actions".
name: docs
on:
  push:
    branches: [main]
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: pages
jobs:
  build:
    runs-on: ubuntu-latest
    container: gcc:16
    permissions:
      contents: read
      pages: read
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git make bzip2 ca-certificates
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: pip install 'cmake>=4.4'
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/configure-pages@v5
        id: pages
      # This builds the site, and fails if a lesson runs differently in the browser than in the native build.
      - run: make test-playground
        env:
          OTTLA_SITE_URL: ${{ steps.pages.outputs.base_url }}
          OTTLA_REPOSITORY_URL: ${{ github.server_url }}/${{ github.repository }}
          OTTLA_REVISION: ${{ github.sha }}
      - uses: actions/upload-pages-artifact@v3
        with:
          path: build/site
  publish:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - uses: actions/deploy-pages@v4
        id: deploy
