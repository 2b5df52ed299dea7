# Every change gets the first tier of checks, and each night runs both tiers and govulncheck. See CONTRIBUTING.md.
name: check

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      targets:
        description: Targets of the Makefile
        default: check-full

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.head_ref || github.run_id }}
  cancel-in-progress: true

env:
  TARGETS: ${{ inputs.targets || (github.event_name == 'schedule' && 'test check check-full vulnerabilities') || 'test check' }}

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      # The tests use the programs of Debian 12, and create namespaces, mounts and cgroups.
      image: golang:1.26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # earlier releases are built from the history
          persist-credentials: false
      - name: Make the container's user the owner of the checkout
        run: chown -R "$(id -u):$(id -g)" .
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/cache@v4
        with:
          path: |
            /go/pkg/mod
            ~/.cache/go-build
            ~/.cache/staticcheck
          key: go-${{ env.TARGETS }}-${{ hashFiles('**/go.sum', 'jepsen/released/testdata/*/commit') }}
      - name: Run the checks
        shell: bash
        run: |
          read -ra targets <<<"$TARGETS"
          .ci/run "${targets[@]}"
