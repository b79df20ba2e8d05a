import assert from 'node:assert/strict';
import { maskSecrets } from '../../src/core/text/secretPatterns.js';
import { decodeStoredState, encodeStoredState } from '../../src/jobs/client/storedState.js';

describe('the state in a job’s file', () => {
  it('is not masked if its random characters look like a token', () => {
    const state = [
      'hIGDUBQVpO1kfou4txMz9OLc-p8ZBYpQe1Nhn099Agho',
      'p3tRJOtJoIZCElYIORR3bE7XDV4fp63yjYVc3tRhZCrm5aWBs_eVDWbQF50gAA',
    ].join('_');
    assert.notEqual(maskSecrets(state), state);

    const moment = decodeStoredState({ state });
    const stored = maskSecrets(encodeStoredState(moment));
    assert.equal(stored.replaceAll(' ', ''), state);
    assert.deepEqual(decodeStoredState({ state: stored }), moment);
  });

  it('is one word otherwise', () => {
    const state = 'hIGDUBQVpO1kfou4txMz9OLc-p8BUEKsUdNgWIgqnljV8A5X_Hf2gAA';
    assert.equal(encodeStoredState(decodeStoredState({ state })), state);
  });
});
