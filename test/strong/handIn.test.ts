/** A command under a claim answers for its own commits, and not for those of other processes in its copy. */
import assert from 'node:assert/strict';
import { withHandIn } from '../../src/app/strong/withHandIn.js';
import { workCopyAfterClaimCheck } from '../../src/app/strong/commitLevel.js';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { openCurrentRepository } from '../../src/app/workspace/repository.js';
import { workspaceOfOne, type Machine } from '../commands/machine.js';

describe('the hand-in at the end of a command', () => {
  let desk: Machine;
  let dispose = (): void => undefined;
  let token = 0;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'task.md': 'a\n' }));
    ({ token } = await desk.ok('claim', 'task.md'));
  });
  afterEach(() => dispose());

  type Step = 'own commit' | 'other commit' | 'release';

  /** Takes the steps within one command under the claim. Other processes take those that aren't its own. */
  async function command(...steps: Step[]): Promise<void> {
    const context = desk.context();
    const repository = await openCurrentRepository(context);
    await withHandIn(context, async () => {
      const work = await workCopyAfterClaimCheck(context, repository, { token });
      for (const [at, step] of steps.entries()) {
        if (step !== 'release') desk.write(`${at}.md`, `${step}\n`);
        if (step === 'release') await desk.ok('release', '--token', `${token}`);
        else if (step === 'other commit') await desk.ok('commit', '-m', step);
        else await work.commit({ message: step }).then(() => repository.flush());
      }
      repository.replica.catchUp();
    }).finally(() => closeRepositorySession(context));
  }

  it('succeeds if a release has handed its commit in, and a worker has committed since', async () => {
    await assert.doesNotReject(command('own commit', 'release', 'other commit'));
  });

  it('succeeds if it has committed nothing', async () => {
    await assert.doesNotReject(command('release', 'other commit'));
  });

  for (const steps of [
    ['release', 'own commit'],
    ['release', 'own commit', 'other commit'],
    ['own commit', 'release', 'other commit', 'own commit'],
  ] as const) {
    it(`fails for a commit after the claim's end: ${steps.join(', ')}`, async () => {
      await assert.rejects(command(...steps), { code: 'partly', message: /not handed in/ });
    });
  }
});
