/**
 * Kills an anchor and its clients, all real processes, at a random moment of a sync. Acknowledged
 * data must be there, and the next sync must complete. The seed repeats the actions, but the moment
 * depends on the machine.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { finished, startWn } from '../../support/program.js';
import { Device, discard } from '../../support/device.js';
import { Seeded } from '../../sim/random.js';
import { AnchorProcess } from '../../support/anchor.js';
import { lay } from './anchor.js';
import { Moments } from './moments.js';

const ROUNDS = 8;
/** Large enough that the transfer takes some time. */
const FILE_BYTES_MAX = 4_000_000;

/** Runs several rounds on one setup. Returns the number of kills that hit a running process. */
export async function runAnchorKills(seed: number): Promise<string> {
  const random = new Seeded(seed);
  const moments = new Moments();
  const ground = await lay();
  const { folder, founder } = ground;
  let { anchor } = ground;
  const root = join(folder, 'anchor');
  const workspace = await workspaceOf(founder);
  let acknowledged = await held(root, workspace, folder);
  let hits = 0;
  try {
    for (let round = 0; round < ROUNDS; round++) {
      founder.write(`${round}.bin`, random.bytes(random.int(1, FILE_BYTES_MAX)));
      await founder.json(['commit', '--force']);
      const line = ['--json', '-C', founder.root, 'sync'];
      const child = startWn(line, { env: { WN_HOME: founder.home } });
      const sync = finished(child);
      if (await moments.meet('sync', sync, random)) hits += 1;
      const ofAnchor = random.int(0, 1) === 0;
      if (ofAnchor) {
        await anchor.stop('SIGKILL');
        anchor = await AnchorProcess.start(root, { listen: `127.0.0.1:${anchor.port}` });
      } else {
        child.kill('SIGKILL');
      }
      // A sync that calls again after the kill may send a commit twice, so its `sent` says too much.
      if ((await sync).status === 0)
        acknowledged = Number((await founder.json(['fsck'])).result?.['commits']);
      const now = await held(root, workspace, folder);
      assert.ok(now >= acknowledged, `round ${round}: ${now} of ${acknowledged} commits are left`);
      await founder.json(['sync']);
      acknowledged = await held(root, workspace, folder);
    }
    const mine = (await founder.json(['fsck'])).result;
    assert.equal(acknowledged, mine?.['commits'], 'the anchor holds all that was made');
    return `${hits} of ${ROUNDS} kills hit a sync that ran`;
  } finally {
    await anchor.stop('SIGKILL');
    discard(folder);
  }
}

async function workspaceOf(device: Device): Promise<string> {
  const { result } = await device.json(['remote', 'list']);
  const [remote] = (result?.['items'] ?? []) as readonly { readonly url: string }[];
  return remote?.url.replace(/.*\//, '') ?? '';
}

/** Verifies the anchor's repository and returns its number of commits. */
async function held(root: string, workspace: string, folder: string): Promise<number> {
  const inspector = new Device(join(root, workspace), 'inspector', folder);
  const { result } = await inspector.json(['fsck', '--full']);
  assert.deepEqual(result?.['problems'], []);
  return Number(result?.['commits']);
}
