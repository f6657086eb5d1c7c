name: nightly
on:
  schedule:
    - cron: "43 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # The same tests as make test-long, with one runner per suite.
  test-long:
    uses: ./.github/workflows/system.yml
    with: { markers: long, helm: v3.17.0 } # the oldest supported Helm

  test-long-alerts:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v6
        with: { python-version: "3.13" }
      - run: make test-slow MARKERS=long

  # The oldest supported Python, Node.js and PostgreSQL. Nodes accept PostgreSQL 13; `up` needs 14.
  oldest:
    runs-on: ubuntu-22.04 # has PostgreSQL 14 and a build of Python 3.11.0
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v6
        with: { python-version: "3.11.0" }
      - uses: actions/setup-node@v7
        with: { node-version: "20.1.0" }
      - name: PostgreSQL 13
        run: |
          sudo /usr/share/postgresql-common/pgdg/apt.postgresql.org.sh -y
          sudo apt-get install -y postgresql-13
      - run: make test test-js
      - run: make test test-slow ARGS='tests/integration tests/compat'
        env: { TEST_POSTGRES: /usr/lib/postgresql/13/bin }

  test-explore:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v6
        with: { python-version: "3.13" }
      - run: make test-explore

  break-rules:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v6
        with: { python-version: "3.13" }
      - run: make break-rules
