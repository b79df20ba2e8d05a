import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { RequestPause } from '../../src/node/net/requestPause.js';

const MINUTE = 60_000;

describe('a pause that a service asks for', () => {
  afterEach(() => mock.restoreAll());

  it('is reported in full to later commands, but blocks them for at most an hour', async () => {
    let nowMs = 1_000 * MINUTE;
    mock.method(Date, 'now', () => nowMs);
    let stored: Uint8Array | null = null;
    const file = {
      load: async () => stored,
      save: async (bytes: Uint8Array) => void (stored = bytes),
    };
    const first = new RequestPause(file);
    await first.begin(120 * MINUTE);
    nowMs += 10 * MINUTE;
    assert.equal(await new RequestPause(file).leftMs(), 110 * MINUTE);
    nowMs += 50 * MINUTE;
    assert.equal(await new RequestPause(file).leftMs(), 0);
    await first.begin(MINUTE);
    assert.equal(await first.leftMs(), MINUTE);
  });
});
