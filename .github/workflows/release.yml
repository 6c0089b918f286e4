# Makes a draft of a release from a tag: see docs/internals/releasing.md.
name: Release
on:
  push: { tags: ["v*"] }
  workflow_dispatch:
permissions: { contents: read }
jobs:
  build:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    # The compiler and the C library become part of the program.
    container: rust:1.100.1-bookworm
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - run: git config --global safe.directory "$PWD"
      - name: The tag is the version, and the publisher is known
        if: github.ref_type == 'tag'
        run: |
          grep -qxF "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
          . packaging/publisher
          test -n "$maintainer"
          test -n "$repository"
      - run: apt-get update && apt-get install -y --no-install-recommends debhelper python3-venv rpm
      - run: packaging/release target/files
      - uses: actions/upload-artifact@v7
        with: { name: "release-${{ matrix.runner }}", path: target/files }
  draft:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-24.04
    permissions: { contents: write }
    steps:
      - uses: actions/download-artifact@v8
        with: { path: parts }
      # Both processors have the same sources and changes, so their lines merge.
      - run: |
          mkdir files
          for part in parts/*; do cp "$part"/* files; done
          sort --unique parts/*/SHA256SUMS >files/SHA256SUMS
          cd files
          sha256sum --check SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes-file lockstep-*-changes.md ./*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
