# Works at a release's tag, whose tree is the built package (docs/guide/ci.md).
name: Set up wn
description: Puts wn on the PATH, and gives later steps a ticket. Brings Node.js 26 for wn alone if the job has an older one.

inputs:
  ticket:
    description: A secret with the line from wn member add NAME --ci. Later steps get it as WN_TICKET, and the log hides it.
    required: false

runs:
  using: composite
  steps:
    - id: node
      shell: bash
      run: node "$GITHUB_ACTION_PATH/bin/wn.js" --version >/dev/null 2>&1 || echo needed=true >>"$GITHUB_OUTPUT"
    - if: steps.node.outputs.needed == 'true'
      uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
      with:
        node-version: 26
        # Otherwise it caches the job's npm packages, and fails if the job has no lock file.
        package-manager-cache: false
    - shell: bash
      env:
        WN_OWN_NODE: ${{ steps.node.outputs.needed }}
        INPUT_TICKET: ${{ inputs.ticket }}
      run: |
        # Fails with the reason if this is the source without a build.
        node "$GITHUB_ACTION_PATH/bin/wn.js" --version
        node "$GITHUB_ACTION_PATH/bin/action.js"
