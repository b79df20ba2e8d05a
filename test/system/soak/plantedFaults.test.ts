/** A simulation that finds nothing proves little. So it must find each of these bugs. */
import assert from 'node:assert/strict';
import type { PlantedFault } from '../../world/load.js';
import { runApplication } from '../../world/simulation/run.js';

/** Multiples of three need no anchors, which makes them quick. */
const SEEDS = Array.from({ length: 12 }, (_, index) => 3 * index);
const STEPS = 40;

const FAULTS: Readonly<Record<string, PlantedFault & { readonly symptom: RegExp }>> = {
  'a lease that isn’t renewed': {
    file: 'app/claims/keeper.ts',
    pattern: 'leftMs / RENEWALS_PER_LEASE',
    replacement: 'leftMs * 2',
    symptom: /a command can outlive its first lease/,
  },
  'a command that goes on after its claim is lost': {
    file: 'app/claims/keeper.ts',
    pattern: 'this.stop(Math.min(this.stopMs, this.leftMs));',
    replacement: '',
    symptom: /work on \S+ at the same time/,
  },
  'a file that a follower doesn’t write': {
    file: 'app/live/liveWorkspace.ts',
    pattern: 'repository.own.updateFiles()',
    replacement: 'Promise.resolve()',
    symptom: /the follower writes a change/,
  },
  'a request that is sent twice': {
    file: 'app/group/send.ts',
    pattern: /^ {2}const signed = (.*);$/m,
    replacement: `
      const signed = $1;
      const copy = { ...options, nonce: newNonce(replica) };
      if (expects.length > 0) {
        const first = signProposal(replica, await group.ledger(), await signer(), copy);
        await settleRequest(group, first, timeoutMs);
      }`,
    symptom: /the strong commit of \S+ was \w+, and counts/,
  },
  'a lost answer that is taken for a refusal': {
    file: 'app/group/askMembers.ts',
    pattern: `isConclusive = error.code === 'unknown_outcome'`,
    replacement: 'isConclusive = false',
    symptom: /the strong commit of \S+ was refused, and counts 1 times/,
  },
};

describe('the simulation finds', function () {
  this.timeout(300_000);

  for (const [name, fault] of Object.entries(FAULTS)) {
    it(name, async () => {
      const failureOf = (seed: number): Promise<Error | null> =>
        runApplication(seed, { steps: STEPS, fault }).then(
          () => null,
          (error: Error) => error,
        );
      for (const seed of SEEDS) {
        const failure = await failureOf(seed);
        if (failure === null) continue;
        assert.match(failure.message, fault.symptom);
        const again = await failureOf(seed);
        assert.ok(again?.cause === failure.cause, `seed ${seed} doesn’t repeat the run`);
        console.log(`      ${failure.message.trim()}`);
        return;
      }
      assert.fail('no seed shows the fault');
    });
  }
});
