import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { EVERYDAY } from '../../../src/cli/help/help.js';
import { readScript } from '../runner/script.js';
import { describeScenarios } from '../runner/simulated.js';

describeScenarios('screens');

/** The simulated world can't run these: see `test/system/product/screens.test.ts` and `test/schedule`. */
const RECORDED_ELSEWHERE = ['up', 'schedule'];

/** People type these often, although the short help has no room for them. */
const ALSO_USUAL = [
  ...['show', 'blame', 'list', 'set', 'remote add', 'down'],
  ...['claim', 'release', 'backup', 'anchors status'],
];

describe('recorded screens', () => {
  it('cover each command of the short help, and other usual ones', () => {
    const atTerminal = readdirSync(import.meta.dirname)
      .filter((name) => name.endsWith('.txt'))
      .flatMap((name) => readScript(`screens/${name}`).split(/^(?=@terminal)/m))
      .filter((part) => part.startsWith('@terminal\n'))
      .join('');
    const isRecorded = (id: string): boolean =>
      RECORDED_ELSEWHERE.includes(id) ||
      new RegExp(`^(\\w+\\$|@follow-hint) wn (-C \\S+ )?${id}\\b[^|>\\n]*$`, 'm').test(atTerminal);
    assert.deepEqual(
      [...Object.values(EVERYDAY).flat(), ...ALSO_USUAL].filter((id) => !isRecorded(id)),
      [],
    );
  });
});
