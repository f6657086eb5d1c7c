name: images
on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.ref_type != 'tag' }}

env:
  # The local name under which scripts/release.py looks for prebuilt images.
  IMAGES: gossip-price.test

jobs:
  build:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { arch: amd64, runner: ubuntu-26.04 }
          - { arch: arm64, runner: ubuntu-26.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 40
    env:
      TAG: build-${{ matrix.arch }}
    steps:
      - uses: actions/checkout@v7
      - name: Check that the tag matches the project version
        if: github.ref_type == 'tag'
        run: test "$GITHUB_REF_NAME" = "v$(sed -n 's/^version = "\(.*\)"/\1/p' pyproject.toml)"
      - run: make images TAG="$TAG"
      - name: Check that both images start as non-root, read-only and offline
        run: |
          docker run --rm --read-only --cap-drop ALL --network none "$IMAGES/node:$TAG" --version
          docker run --rm --read-only --cap-drop ALL --network none "$IMAGES/node:$TAG" node --help
          code=0
          output=$(docker run --rm --read-only --cap-drop ALL --network none \
            "$IMAGES/operator:$TAG" 2>&1) || code=$?
          test "$code" = 2
          grep -q GPO_NODE_IMAGE <<<"$output"
      - name: Sizes
        run: docker images --filter "reference=$IMAGES/*" >>"$GITHUB_STEP_SUMMARY"
      - if: github.ref_type == 'tag'
        run: docker save --output "$RUNNER_TEMP/$TAG.tar" "$IMAGES/node:$TAG" "$IMAGES/operator:$TAG"
      - if: github.ref_type == 'tag'
        uses: actions/upload-artifact@v7
        with:
          name: ${{ env.TAG }}
          path: ${{ runner.temp }}/${{ env.TAG }}.tar
          retention-days: 7
          overwrite: true # for a repeated run

  tests:
    if: github.ref_type == 'tag'
    uses: ./.github/workflows/ci.yml

  release:
    if: github.ref_type == 'tag'
    needs: [build, tests]
    runs-on: ubuntu-26.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with: { python-version-file: .python-version }
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - uses: azure/setup-helm@v5
        with: { version: v4.3.3 }
      - uses: actions/download-artifact@v8
        with:
          pattern: build-*
          merge-multiple: true
          path: ${{ runner.temp }}/images
      - run: for file in "$RUNNER_TEMP"/images/*.tar; do docker load --input "$file"; done
      - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ secrets.GITHUB_TOKEN }}
      - name: Images, chart and packages
        run: >-
          scripts/release.py
          "$GITHUB_REF_NAME" "ghcr.io/$GITHUB_REPOSITORY_OWNER" "$RUNNER_TEMP/assets"
          --repository "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
          --prebuilt build-amd64 --prebuilt build-arm64
      - name: Release
        # The release exists if this job is repeated, or if the tag was created on GitHub's page.
        run: |
          if gh release view "$GITHUB_REF_NAME" >/dev/null; then
            gh release upload "$GITHUB_REF_NAME" "$RUNNER_TEMP"/assets/* --clobber
            gh release edit "$GITHUB_REF_NAME" --draft=false
          else
            gh release create "$GITHUB_REF_NAME" "$RUNNER_TEMP"/assets/* --verify-tag --generate-notes
          fi
        env:
          GH_TOKEN: ${{ secrets.GITHUB_TOKEN }}
