import assert from 'node:assert/strict';
import { showWnAddress } from '../../src/app/remotes/connect/address.js';
import { Failover } from '../../src/app/remotes/failover.js';

const learned = (url) => ({ name: url, url, learned: true });
const device = (digit) =>
  learned(
    showWnAddress({
      kind: 'wn',
      host: 'nas',
      port: 5000,
      device: digit.repeat(64),
      workspace: '9'.repeat(64),
    }),
  );
const [first, second, laptop] = ['1', '2', '3'].map(device);
const server = learned('server:notes');

/** Whether a dial of `silent` is given up once `served` has synced, and all timers have run. */
async function isGivenUp(served, silent, knownAnchors = [first.url, second.url]) {
  const timers = [];
  const clock = { after: (_, run) => (timers.push(run), () => undefined) };
  const failover = new Failover(clock, { config: { knownAnchors } });
  let signal;
  void failover.dial(silent, { wasSilent: () => false }, (options) => {
    ({ signal } = options);
    return new Promise(() => undefined);
  });
  failover.noteSuccess(served);
  for (const run of timers) run();
  return signal?.aborted === true;
}

describe('the short wait for a silent remote', () => {
  it('is for an anchor after another anchor', async () => {
    assert.equal(await isGivenUp(first, second), true);
  });

  it('isn’t for remotes that don’t pass commits on to each other', async () => {
    for (const other of [server, laptop, learned('s3://bucket/notes')]) {
      assert.equal(await isGivenUp(first, other), false, other.url);
      assert.equal(await isGivenUp(other, first), false, other.url);
    }
    assert.equal(await isGivenUp(first, second, []), false);
  });
});
