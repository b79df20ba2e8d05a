name: Programs
description: Installs what system tests and soaks need into a Debian container, and builds.

inputs:
  debian:
    description: Further packages of Debian
  conda:
    description: Further packages of conda-forge

runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v2
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
    - shell: bash
      env:
        DEBIAN: ${{ inputs.debian }}
        CONDA: ${{ inputs.conda }}
      run: |
        # The runner's user owns the checkout, and the container runs as root.
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        source .ci/programs
        debian_packages $DEBIAN
        conda_packages $CONDA
        echo "$tools/bin" >> "$GITHUB_PATH"
        echo "OTHER_NODES=$OTHER_NODES" >> "$GITHUB_ENV"
        node scripts/setup.mjs
