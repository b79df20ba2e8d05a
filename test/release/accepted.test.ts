import assert from 'node:assert/strict';
import { judgeDifferences, parseAccepted, readAccepted } from '../system/soak/release/accepted.js';

const ENTRY = '# A reason.\nclaims/wait.txt: ben$ wn sync [2]\n  exit: 0 → 3\n';
const FOUND = { scenario: 'claims/wait.txt', step: 'ben$ wn sync [2]', what: 'exit: 0 → 3' };

describe('the accepted differences of the release check', () => {
  it('name one step and exact values', () => assert.doesNotThrow(readAccepted));

  it('cover one value at one step', () => {
    const accepted = parseAccepted(ENTRY);
    const judge = (other: object) =>
      judgeDifferences([FOUND, { ...FOUND, ...other }], accepted, () => true);
    assert.equal(judge({}), null);
    assert.match(judge({ step: 'ben$ wn sync' })!, /differ.*\n.*wn sync\n {2}exit: 0 → 3$/);
    assert.match(judge({ what: 'exit: 0 → 30' })!, /exit: 0 → 30$/);
    assert.match(judge({ scenario: 'claims/tokens.txt' })!, /tokens\.txt/);
  });

  it('are reported once they no longer occur in a scenario that has run', () => {
    const judge = (hasRun: boolean) => judgeDifferences([], parseAccepted(ENTRY), () => hasRun);
    assert.match(judge(true)!, /no longer occur.*\n.*wn sync \[2\]\n {2}exit: 0 → 3$/);
    assert.equal(judge(false), null);
  });

  it('refuse patterns, whole scenarios and whole steps, and need a reason', () => {
    for (const [exact, broad] of [
      ['wait.txt', '*.txt'],
      [': ben$ wn sync [2]', ''],
      ['  exit: 0 → 3\n', ''],
      ['0 → 3', '\\d+ → \\d+'],
      [': 0 → 3', ''],
      ['exit: 0 → 3', 'file ben/*.md: "a" → "b"'],
    ] as const)
      assert.throws(() => parseAccepted(ENTRY.replace(exact, broad)), /name one step/, broad);
    assert.throws(() => parseAccepted(ENTRY.replace('# A reason.\n', '')), /no reason/);
  });
});
