name: CI
on:
  push: { branches: [main] }
  pull_request:
permissions: { contents: read }
jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/debian
        with: { script: .ci/run }
  # Digests of plans are the same on every machine.
  other-machine:
    runs-on: ubuntu-24.04-arm
    steps:
      - uses: actions/checkout@v7
      - run: cargo test -p lockstep-engine -p lockstep-engine-unit-tests --locked
      - run: .ci/long-tests lockstep-engine
  advisories:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - uses: EmbarkStudios/cargo-deny-action@v2
        with: { command: check advisories licenses bans sources }
