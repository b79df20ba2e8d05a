# Works at a release's tag, whose tree is the built package (docs/guide/ci.md).
name: Set up wn
description: Puts wn on the PATH, and gives later steps a ticket. Needs Node.js 26 or newer.

inputs:
  ticket:
    description: A secret with the line from wn member add NAME --ci. Later steps get it as WN_TICKET, and the log hides it.
    required: false

runs:
  using: composite
  steps:
    - shell: bash
      env:
        INPUT_TICKET: ${{ inputs.ticket }}
      run: |
        # Fails with the reason if Node.js is too old, or if this is the source without a build.
        node "$GITHUB_ACTION_PATH/bin/wn.js" --version
        node "$GITHUB_ACTION_PATH/bin/action.js"
