name: simulate
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      seeds:
        description: Total number of seeds to simulate
        default: "100000"

permissions:
  contents: read

jobs:
  seeds:
    runs-on: ubuntu-26.04
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        part: [0, 1, 2, 3]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with: { python-version-file: .python-version }
      # The first seed is derived from the run number, so each night tests new seeds.
      - run: make sim SEEDS=$((${SEEDS:-100000} / 4)) FIRST=$(((RUN * 4 + PART) * 25000))
        env:
          SEEDS: ${{ inputs.seeds }}
          RUN: ${{ github.run_number }}
          PART: ${{ matrix.part }}

  # Finds state that grows over weeks. Signatures are fake, so this job does not test safety.
  month:
    runs-on: ubuntu-26.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with: { python-version-file: .python-version }
      - run: make .venv/.ready
      - run: .venv/bin/gossip-price simulate --seed "$RUN" --for 30d --interval 10m --members 4 --cheap
        env:
          RUN: ${{ github.run_number }}

  mutants:
    runs-on: ubuntu-26.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with: { python-version-file: .python-version }
      - run: make mutants
