# The suites that need a package index, root or a cluster. Called by ci.yml and nightly.yml.
name: system
on:
  workflow_call:
    inputs:
      markers:
        description: pytest marker expression that selects the tests
        type: string
        required: true
      helm:
        description: Helm version
        type: string
        default: v4.3.3

permissions:
  contents: read

env:
  MARKERS: ${{ inputs.markers }}

jobs:
  install:
    runs-on: ubuntu-26.04
    timeout-minutes: 55
    steps:
      - uses: actions/checkout@v7
        with: { fetch-depth: 0 }
      - uses: actions/setup-python@v7
        with: { python-version-file: .python-version }
      - uses: mamba-org/setup-micromamba@v3
      # The short tests run nightly too: a new release of a dependency can break them.
      - run: make test-install MARKERS="$MARKERS or not long"

  compat:
    runs-on: ubuntu-26.04
    timeout-minutes: 120
    steps:
      # The last release is checked out from the history.
      - uses: actions/checkout@v7
        with: { fetch-depth: 0 }
      - uses: actions/setup-python@v7
        with: { python-version-file: .python-version }
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - uses: azure/setup-helm@v5
        with: { version: "${{ inputs.helm }}" }
      - uses: helm/kind-action@v1
        with: { version: v0.34.0, install_only: true }
      - run: make test-compat

  faults:
    runs-on: ubuntu-26.04
    # The long run repeats every test on each transport.
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with: { python-version-file: .python-version }
      - run: make .venv/.ready
      # Needs root to create network namespaces, mount a small disk, and install nftables,
      # iproute2 and faketime.
      - name: make faults
        run: sudo env "PATH=$PATH" "MARKERS=$MARKERS" make faults
        timeout-minutes: 110

  operator:
    runs-on: ubuntu-26.04
    timeout-minutes: 60
    env:
      KUBERNETES: 1.38.0
    steps:
      - uses: actions/checkout@v7
        with: { fetch-depth: 0 }
      - uses: actions/setup-python@v7
        with: { python-version-file: .python-version }
      - uses: actions/setup-go@v7
        with: { go-version: stable, cache: false }
      - uses: azure/setup-helm@v5
        with: { version: "${{ inputs.helm }}" }
      - uses: mamba-org/setup-micromamba@v3 # installs the other major version of Helm
      # envtest provides an API server without a cluster. It lacks kube-controller-manager, which
      # runs the garbage collector.
      - name: API server
        run: |
          envtest() { go run sigs.k8s.io/controller-runtime/tools/setup-envtest@v0.25.3 use -p path "$1"; }
          echo "OLDER_APISERVERS=$(envtest 1.29)/kube-apiserver:$(envtest 1.33)/kube-apiserver" >>"$GITHUB_ENV"
          assets=$(envtest "$KUBERNETES")
          chmod -R u+w "$assets"
          curl -fsSLo "$assets/kube-controller-manager" \
            "https://dl.k8s.io/v$KUBERNETES/bin/linux/amd64/kube-controller-manager"
          chmod +x "$assets/kube-controller-manager"
          echo "KUBEBUILDER_ASSETS=$assets" >>"$GITHUB_ENV"
      # The short tests run nightly too, with the oldest supported Helm.
      - run: make test-kube MARKERS="$MARKERS or not long"

  kind:
    runs-on: ubuntu-26.04
    timeout-minutes: 190
    steps:
      # The one-server upgrade test extracts the last release from the history.
      - uses: actions/checkout@v7
        with: { fetch-depth: 0 }
      - uses: actions/setup-python@v7
        with: { python-version-file: .python-version }
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - uses: azure/setup-helm@v5
        with: { version: "${{ inputs.helm }}" }
      # Install kind only: the suite creates its own cluster.
      - uses: helm/kind-action@v1
        with: { version: v0.34.0, install_only: true }
      - run: docker compose config --quiet
      - name: make e2e
        run: make e2e
        timeout-minutes: 180 # for the long tests, and before the job's, so that the logs are kept
      - uses: actions/upload-artifact@v7
        if: failure()
        with: { name: e2e, path: build/e2e, if-no-files-found: ignore }
