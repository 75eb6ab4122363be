# Proves the commit, as `make prove` does (CONTRIBUTING.md). It runs in parts, because GitHub ends a
# job after six hours. A test in internal/testing/prove checks that the parts have each suite once.
name: long
on:
  schedule:
  - cron: "43 1 * * 6"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  part:
    name: ${{ matrix.suites }}
    strategy:
      fail-fast: false
      matrix:
        suites:
        - 'ci,otlp,simulation'
        - 'upgrade,moving,growth,arm64'
        - 'ha-pair,outage,backlog'
        - 'kubernetes,packages'
        - 'mutants,faults'
        - 'test-*'
        - 'e2e-*'
        - 'fuzz-*'
        - 'race-rest,race-node'
        - 'race-reader-[12]'
        - 'race-reader-[34]'
        - 'race-retention-*'
        - 'race-queries-[12]'
        - 'race-queries-[34]'
        - 'race-queries-5,race-starts'
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:   # as in ci.yml; the faults also need the loop devices that appear while they run
      image: node:20-bookworm
      options: --privileged --init --volume /dev:/dev
    steps:
    - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      with: {persist-credentials: false, fetch-depth: 0}   # the upgrade builds the last release
    - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
      with: {go-version: 1.26.x, check-latest: true, cache-dependency-path: "**/go.sum"}
    - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
      with: {init-shell: none}
    - name: Resume, so that a job that is run again repeats the seeds that failed
      if: github.run_attempt > 1
      uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
      with: {pattern: "proof-${{ strategy.job-index }}-*", merge-multiple: true, path: bin/proof}
    - name: Run the suites
      timeout-minutes: 345   # leaves time for the upload
      env:
        SUITES: ${{ matrix.suites }}
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"   # it belongs to a user outside the container
        go build -o bin/ ./internal/testing/prove
        # 3 says that suites have not run, which is true of those of the other parts.
        bin/prove --state=bin/proof --only="$SUITES" || [ $? = 3 ]
    - if: always()
      uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
      with: {name: "proof-${{ strategy.job-index }}-${{ github.run_attempt }}", path: bin/proof}
    - if: failure()
      uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
      with:
        name: findings-${{ strategy.job-index }}-${{ github.run_attempt }}
        path: |
          /tmp/quorate-faults-*/*.txt
          /tmp/quorate-faults-*/*/*.log
          **/testdata/fuzz/
        if-no-files-found: ignore

  # Only this job says whether the commit is proven.
  table:
    needs: part
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
    - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      with: {persist-credentials: false}
    - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
      with: {go-version: 1.26.x, check-latest: true, cache: false}
    - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
      with: {pattern: "proof-*", merge-multiple: true, path: bin/proof}
    - name: Print the table
      shell: bash   # with pipefail
      run: |
        go build -o bin/ ./internal/testing/prove
        bin/prove --state=bin/proof --table | sed 's/^/    /' | tee -a "$GITHUB_STEP_SUMMARY"
