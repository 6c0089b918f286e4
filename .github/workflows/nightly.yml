name: Nightly
on:
  schedule: [{ cron: "17 2 * * *" }]
  workflow_dispatch:
    inputs:
      seconds: { description: Seconds for each fuzz target, default: "1200" }
permissions: { contents: read }
jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        part: [pacemaker, judge, runbooks, guests, released, release, oldest_rust, size, scenarios, seeds, coverage]
    steps:
      # With the history, for the last release.
      - uses: actions/checkout@v7
        with: { fetch-depth: 0 }
      - uses: ./.github/actions/debian
        with: { script: ".ci/nightly ${{ matrix.part }}" }
      - uses: actions/upload-artifact@v7
        if: matrix.part == 'coverage'
        with: { name: coverage, path: target/coverage }
  # Every target for long, from what earlier runs have found.
  fuzz:
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        # Without: as many executions as there can be. Address: also dependencies' memory.
        sanitizer: [none, address]
    steps:
      - uses: actions/checkout@v7
      # The corpus of the last run, over the committed one.
      - uses: actions/cache/restore@v6
        with:
          path: fuzz/corpus
          key: corpus-${{ matrix.sanitizer }}-${{ github.run_id }}
          restore-keys: corpus-${{ matrix.sanitizer }}-
      - run: git checkout -- fuzz/corpus
      - uses: ./.github/actions/debian
        with: { script: .ci/nightly fuzzing }
        env:
          LOCKSTEP_FUZZ_SECONDS: ${{ inputs.seconds || '1200' }}
          LOCKSTEP_FUZZ_KEEP: 1
          LOCKSTEP_SANITIZER: ${{ matrix.sanitizer }}
      - uses: actions/cache/save@v6
        if: always()
        with:
          path: fuzz/corpus
          key: corpus-${{ matrix.sanitizer }}-${{ github.run_id }}
      - uses: actions/upload-artifact@v7
        if: failure()
        with: { name: "crashes-${{ matrix.sanitizer }}", path: fuzz/artifacts }
