name: Run a script of .ci on Debian
description: The checks make namespaces and machines, so they run as root in a privileged container.
inputs:
  script: { description: The script and its arguments, required: true }
runs:
  using: composite
  steps:
    - uses: actions/cache@v6
      with:
        path: ~/cache
        key: ${{ github.job }}-${{ strategy.job-index }}-${{ github.run_id }}
        restore-keys: ${{ github.job }}-${{ strategy.job-index }}-
    - shell: bash
      env:
        SCRIPT: ${{ inputs.script }}
        # These cases cannot be downloaded in the recorded form, and Debian lacks SUSE's agents and a role for Pacemaker.
        LOCKSTEP_LEAVE_OUT: calls of its tools|SAP HANA|public role
      run: |
        testbed/system/get-cases
        mkdir -p ~/cache ~/tmp
        # Overlay mounts need a /tmp that is not an overlay itself.
        docker run --rm --privileged --init --cgroupns=host \
          --env CI --env LOCKSTEP_LEAVE_OUT --env LOCKSTEP_FUZZ_SECONDS --env LOCKSTEP_FUZZ_KEEP --env LOCKSTEP_SANITIZER \
          --volume "$PWD/..:/checkout" --volume ~/cache:/root/.cache --volume ~/tmp:/tmp \
          --workdir "/checkout/${PWD##*/}" rust:1-bookworm \
          sh -c "chmod 1777 /tmp && git config --global safe.directory '*' && rustup component add clippy rustfmt && $SCRIPT"
    - shell: bash
      if: always()
      run: sudo chown -R "$USER" ~/cache .
