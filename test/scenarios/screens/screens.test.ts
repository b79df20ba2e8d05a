import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { EVERYDAY } from '../../../src/cli/help/help.js';
import { readScript } from '../runner/script.js';
import { describeScenarios } from '../runner/simulated.js';

describeScenarios('screens');

/** The simulated world can't run these: see `test/system/product/screens.test.ts` and `test/schedule`. */
const RECORDED_ELSEWHERE = ['up', 'pair', 'board', 'schedule'];

describe('recorded screens', () => {
  it('cover each command of the short help', () => {
    const atTerminal = readdirSync(import.meta.dirname)
      .filter((name) => name.endsWith('.txt'))
      .flatMap((name) => readScript(`screens/${name}`).split(/^(?=@terminal)/m))
      .filter((part) => part.startsWith('@terminal\n'))
      .join('');
    const isRecorded = (id: string): boolean =>
      RECORDED_ELSEWHERE.includes(id) ||
      new RegExp(`^(\\w+\\$|@follow-hint) wn (-C \\S+ )?${id}\\b[^|>\\n]*$`, 'm').test(atTerminal);
    assert.deepEqual(
      [...EVERYDAY].filter((id) => !isRecorded(id)),
      [],
    );
  });
});
