name: weekly

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  release-run:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # the compatibility tests build earlier releases
          persist-credentials: false
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.27.5" # that of the Dockerfile
          cache-dependency-path: "**/go.sum"
      - run: .github/as-root scripts/slow

  list:
    runs-on: ubuntu-24.04
    outputs:
      sections: ${{ steps.list.outputs.sections }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: |
          sections=$(scripts/soak --list | jq --compact-output --null-input --raw-input '[inputs]')
          echo "sections=$sections" >>"$GITHUB_OUTPUT"

  # One round of the soak. Each section is a job, because together they exceed the time limit of one.
  soak:
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      max-parallel: 8
      matrix:
        section: ${{ fromJSON(needs.list.outputs.sections) }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # the compatibility tests build earlier releases
          persist-credentials: false
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.27.5" # that of the Dockerfile
          cache-dependency-path: "**/go.sum"
      - run: .github/as-root scripts/soak "$SECTION"
        env:
          SECTION: ${{ matrix.section }}
      - if: failure()
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: pinned-${{ matrix.section }}-${{ github.run_attempt }}
          path: |
            tests/pinned.txt
            **/testdata/fuzz/
