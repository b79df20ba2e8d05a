/** Kills the warm process or its client before steps of a command. `ALL_ROUNDS` tries each step. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { textOf } from '../../support/anchor.js';
import { discard, scratch, twoDevices, type Device } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { needs } from '../../support/needs.js';
import type { Finished } from '../../support/program.js';
import { rounds } from '../../support/seed.js';
import { WarmProbe } from '../support/warmProbe.js';

const LINES = {
  'set n++': ['set', 'n.md', 'n++'],
  'set n++ --strong': ['set', 'n.md', 'n++', '--strong'],
  commit: ['commit'],
  sync: ['sync'],
} as const;

const counter = (n: number): string => `---\nn: ${n}\n---\n`;

describe('a warm command loses nothing, and commits nothing twice', function () {
  this.timeout(900_000);
  let folder: string;
  let probe: WarmProbe;
  let desk: Device;
  let lap: Device;

  before(function () {
    needs(this, 'Linux');
  });
  beforeEach(async () => {
    [folder, probe] = [scratch(), new WarmProbe()];
    [desk, lap] = await twoDevices(folder, InProcessDevice);
  });
  afterEach(async () => {
    await probe.close();
    discard(folder);
  });

  /** The commits that have changed the counter since its first one. */
  async function countsAt(device: Device): Promise<number> {
    const { result } = await device.json(['log', 'n.md', '-n', '1000']);
    return (result!['items'] as unknown[]).length - 1;
  }

  for (const [name, line] of Object.entries(LINES)) {
    it(`if the process or the client is killed in wn ${name}`, async () => {
      const isStrong = name.endsWith('--strong');
      // The desk is the only voter, and the laptop's remote.
      const device = isStrong ? desk : lap;
      const warm = probe.warm(device);
      const file = (of = device): string => textOf(join(of.root, 'n.md'));
      let [n, round] = [0, 0];
      device.write('n.md', counter(n));
      await device.json(['commit', '-m', 'counter']);

      /** Adds one to the counter, unless the command is killed before it takes effect. */
      async function count(launcher: readonly string[]): Promise<Finished> {
        const message = `round ${++round}`;
        if (line[0] !== 'set') device.write('n.md', counter(n + 1));
        const ended = await warm.startedBy(launcher).run([...line, '-m', message]);
        const said = `${launcher[2]}: ${JSON.stringify(ended)}`;
        if (ended.status === 0) assert.equal(await countsAt(device), n + 1, said);
        if (ended.status === 0 && name === 'sync') assert.equal(file(desk), counter(n + 1), said);
        await probe.untilWarm(warm);
        if (isStrong) await device.json(['commit', '--resume']);
        // This commits the user's edit if that is left to do, and finishes writing the files.
        await device.json([name === 'sync' ? 'sync' : 'commit', '-m', message]);
        const commits = (await countsAt(device)) - n;
        assert.ok(commits === 1 || (commits === 0 && line[0] === 'set'), `${commits} by ${said}`);
        n += commits;
        assert.equal(file(), counter(n), said);
        assert.equal((await device.json(['status'])).result?.['clean'], true, said);
        if (name === 'sync') assert.equal(file(desk), counter(n), said);
        return ended;
      }

      await probe.untilWarm(warm);
      // The first command has more steps than later ones.
      await count([]);
      await count([]);
      const { steps } = probe.served.at(-2)!;
      for (const victim of ['process', 'client'] as const) {
        const [tries, killsBefore] = [rounds(steps, 2), probe.kills];
        for (let at = 0; at < tries; at++) {
          const step = Math.ceil((steps * (at + 0.5)) / tries);
          const { status, stderr } = await count(probe.killing(victim, step));
          if (victim === 'client' || status === 0) continue;
          assert.match(stderr, /ended in the middle of this command\nhint: nothing is lost/);
        }
        assert.ok(probe.kills - killsBefore > 0.7 * tries, 'too few commands were killed');
      }
      for (const each of [desk, lap]) await each.json(['fsck']);
    });
  }
});
