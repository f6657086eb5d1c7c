name: ci
on:
  push:
    branches: [main]
  pull_request:
  workflow_call: # images.yml, before a release

permissions:
  contents: read

concurrency:
  # In a called workflow, github.workflow would name the caller's own group.
  group: ci-${{ github.ref }}
  cancel-in-progress: true

# As in .ci/run, a timeout only ends a job that hangs. Each allows at least the sum of its steps there.
jobs:
  lint:
    runs-on: ubuntu-26.04
    timeout-minutes: 25
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with: { python-version-file: .python-version }
      - run: make lint

  javascript:
    runs-on: ubuntu-26.04
    timeout-minutes: 80
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - uses: actions/setup-python@v7
        with: { python-version-file: .python-version }
      - run: make test-js
      - run: make test-chain MARKERS=
      - run: make test-contracts
      - run: make contracts
      - run: make site
      - run: git diff --exit-code

  test:
    runs-on: ubuntu-26.04
    timeout-minutes: 145
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with: { python-version-file: .python-version }
      - run: make test
      - run: make test-slow
      - run: make test-sim

  interop:
    runs-on: ubuntu-26.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version-file: tests/interop/gopeer/go.mod
          cache-dependency-path: tests/interop/gopeer/go.sum
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - uses: actions/setup-python@v7
        with: { python-version-file: .python-version }
      - run: make test-interop MARKERS=

  system:
    uses: ./.github/workflows/system.yml
    with: { markers: not long }
