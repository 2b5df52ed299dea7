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

jobs:
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      jobs: ${{ steps.divide.outputs.jobs }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Divide the targets into jobs
        id: divide
        shell: bash
        env:
          # The jobs of check include make test.
          TARGETS: ${{ inputs.targets || (github.event_name == 'schedule' && 'check check-full vulnerabilities') || 'check' }}
        run: |
          read -ra targets <<<"$TARGETS"
          jobs=$(.ci/jobs "${targets[@]}")
          echo "jobs=$jobs" >>"$GITHUB_OUTPUT"

  part:
    name: ${{ matrix.targets }}
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        targets: ${{ fromJSON(needs.plan.outputs.jobs) }}
    env:
      TARGETS: ${{ matrix.targets }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      # The tests use the programs of Debian 12, and create namespaces, mounts and cgroups.
      image: golang:1.26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the last release is built from the history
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
          # A cache is saved only under a new key, so the key ends with our code. A job starts from its
          # latest cache with the same libraries and releases.
          key: go-${{ env.TARGETS }}-${{ hashFiles('**/go.sum', 'jepsen/released/testdata/*/commit') }}-${{ hashFiles('**/*.go') }}
          restore-keys: go-${{ env.TARGETS }}-${{ hashFiles('**/go.sum', 'jepsen/released/testdata/*/commit') }}-
      - name: Run the checks
        shell: bash
        run: |
          read -ra targets <<<"$TARGETS"
          .ci/run "${targets[@]}"

  # A branch rule can require this one job, whatever the parts are.
  check:
    needs: part
    if: ${{ always() }}
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - name: Fail unless every part passed
        env:
          RESULT: ${{ needs.part.result }}
        run: test "$RESULT" = success
