# The tests that take too long for every change. Each run draws fresh seeds, and prints them.
name: long
on:
  schedule:
  - cron: "43 1 * * 6"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  long:
    name: ${{ matrix.command }}
    strategy:
      fail-fast: false
      matrix:
        command:   # the soak is split, because GitHub ends a job after six hours
        - make soak STAGES=test
        - make soak STAGES=race
        - make soak STAGES=e2e
        - make soak STAGES=fuzz
        - make soak STAGES='lint browser kubernetes simulation smoke'
        - make mutants
        - make faults DURATION=45m
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:   # as in ci.yml; the faults also need the loop devices that appear while they run
      image: node:20-bookworm
      options: --privileged --init --volume /dev:/dev
    steps:
    - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      with: {persist-credentials: false}
    - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
      with: {go-version: 1.26.x, check-latest: true, cache-dependency-path: "**/go.sum"}
    - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
      with: {init-shell: none}
    - run: apt-get update -qq && apt-get install -y -qq --no-install-recommends e2fsprogs iproute2 nftables strace
    - run: ${{ matrix.command }}
    - if: failure()
      uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
      with:
        name: logs-${{ strategy.job-index }}
        path: |
          /tmp/quorate-faults-*/*.txt
          /tmp/quorate-faults-*/*/*.log
        if-no-files-found: ignore
