/** Repeats scenarios with the warm process, against the output that cold commands have recorded. */
import assert from 'node:assert/strict';
import { WARM_COMMANDS } from '../../../src/node/warm/protocol.js';
import { runWithBuiltProgram } from '../../scenarios/runner/built.js';
import { needsSimulation, scenariosIn } from '../../scenarios/runner/run.js';
import { needs } from '../../support/needs.js';
import { ALL_ROUNDS } from '../../support/seed.js';
import { WarmProbe } from '../support/warmProbe.js';

const USUAL = ['files/stop-syncing.txt', 'strong/lost-race.txt', 'history/revisions.txt'];
/** The others ask for help, have a flag that needs the client, or run outside of a workspace. */
const WARM_SHARE_MIN = 0.85;

describe('the warm process in the scenario', () => {
  const count = { everyday: 0, warm: 0 };

  before(function () {
    needs(this, 'Linux');
  });
  after('most everyday commands have run warm', () => {
    assert.ok(count.warm >= WARM_SHARE_MIN * count.everyday, JSON.stringify(count));
  });

  const paths = ALL_ROUNDS ? scenariosIn('.').filter((path) => !needsSimulation(path)) : USUAL;
  for (const path of paths) {
    it(path, async () => {
      const probe = new WarmProbe();
      try {
        const lines = await runWithBuiltProgram(path, { ...probe.variables, WN_KEEP_WARM: '600' });
        count.everyday += lines.filter(([word = '']) => WARM_COMMANDS.includes(word)).length;
        // On each device, the command that starts the process can't be warm.
        count.everyday -= probe.started.length;
        count.warm += probe.served.length;
      } finally {
        await probe.close();
      }
    });
  }
});
