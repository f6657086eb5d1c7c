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
    with: { markers: long }

  test-explore:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with: { python-version: "3.13", cache: pip, cache-dependency-path: constraints.txt }
      - run: make test-explore

  break-rules:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with: { python-version: "3.13", cache: pip, cache-dependency-path: constraints.txt }
      - run: make break-rules
