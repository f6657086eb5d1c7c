name: nightly
on:
  schedule:
    - cron: "43 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # make test-long, with one runner per suite. ci.yml runs the long tests of test-chain and test-interop.
  test-long:
    uses: ./.github/workflows/system.yml
    with: { markers: long, helm: v3.17.0 } # the oldest supported Helm

  test-long-alerts:
    runs-on: ubuntu-26.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with: { python-version-file: .python-version }
      - run: make test-slow MARKERS=long

  # The oldest supported Python, Node.js and PostgreSQL. Nodes accept PostgreSQL 13; `up` needs 14.
  oldest:
    runs-on: ubuntu-24.04 # the image of 26.04 has no conda
    timeout-minutes: 100
    steps:
      - uses: actions/checkout@v7
      # These builds do not depend on the runner's version of Ubuntu.
      - name: Install the oldest versions from conda-forge
        run: |
          create() { "$CONDA/bin/conda" create --yes --override-channels --channel conda-forge --prefix "$@"; }
          create /opt/oldest python=3.13.0 nodejs=26 postgresql=14
          create /opt/postgresql-13 postgresql=13
          echo /opt/oldest/bin >>"$GITHUB_PATH"
          echo PYTHON=/opt/oldest/bin/python3 >>"$GITHUB_ENV"
      - name: Remove the runner's PostgreSQL, because `up` chooses the newest
        run: sudo rm -rf /usr/lib/postgresql
      - run: make test test-js
      - run: make test test-slow ARGS='tests/integration tests/compat'
        env: { TEST_POSTGRES: /opt/postgresql-13/bin }

  test-explore:
    runs-on: ubuntu-26.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with: { python-version-file: .python-version }
      - run: make test-explore

  break-rules:
    runs-on: ubuntu-26.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with: { python-version-file: .python-version }
      - run: make break-rules
