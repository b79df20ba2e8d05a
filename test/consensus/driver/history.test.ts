/** Short form of `npm run sim`: random histories of whole consensus groups. */
import { runHistory } from './history.js';
import { SEED } from '../../support/seed.js';
import { varyThresholds } from '../../support/thresholds.js';

describe('a consensus group', function () {
  varyThresholds();

  for (const [seed, nodes] of [
    [1, 3],
    [2, 5],
    [SEED, 3],
  ] as const) {
    it(`of ${nodes} stays one, keeps its word, and goes on when healed (seed ${seed})`, async () => {
      const story: string[] = [];
      try {
        await runHistory(seed, { minutes: 1, nodes }, story);
      } catch (error) {
        throw new Error(`seed ${seed}:\n${story.join('\n')}`, { cause: error });
      }
    });
  }

  it('keeps its word while members lose their votes, one after another', async () => {
    const story: string[] = [];
    const faults = ['damageVotes', 'crash', 'cut'];
    await runHistory(SEED, { minutes: 1, nodes: 3, faults }, story).catch((cause: unknown) => {
      throw new Error(story.join('\n'), { cause });
    });
  });
});
