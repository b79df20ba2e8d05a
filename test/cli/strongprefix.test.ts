import assert from 'node:assert/strict';
import { strongCommitByPrefix, type StrongCommit } from '../../src/app/results/strongCommits.js';
import { hlcFromMs, stamp } from '../../src/core/model/hlc.js';
import { showId } from '../../src/core/model/ids.js';

function commit(request: string): StrongCommit {
  const hlc = hlcFromMs(1_000);
  const [index, author] = [1, 'aa'.repeat(32)];
  return { at: stamp(hlc, '0'.repeat(32)), index, request, author, hlc, timeMs: 1_000, writes: [] };
}

describe('a strong commit by the beginning of its id', () => {
  const [one, alike, other] = ['ab'.repeat(32), `${'ab'.repeat(31)}cd`, 'cd'.repeat(32)].map(
    commit,
  );
  assert.ok(one !== undefined && alike !== undefined && other !== undefined);

  it('is found where no other begins so, and else asks for more of it', () => {
    const all = [one, alike, other];
    assert.equal(strongCommitByPrefix(all, showId(other.request).slice(0, 6)), other);
    assert.equal(strongCommitByPrefix(all, showId(alike.request)), alike);
    assert.equal(strongCommitByPrefix([one], showId(other.request)), null);
    assert.throws(() => strongCommitByPrefix(all, showId(one.request).slice(0, 6)), {
      code: 'invalid',
      message: /beginning of several strong commits/,
    });
  });
});
