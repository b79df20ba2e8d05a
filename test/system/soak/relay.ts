/**
 * Real devices that sync with an unreachable one through a relay. The devices must stay up to date.
 * Nothing acknowledged may be lost when the relay, the server or the caller is killed during a
 * sync. The seed repeats the actions, but the moment depends on the machine.
 */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { finished, onlyDocument, startWn } from '../../support/program.js';
import { type Device, discard, scratch } from '../../support/device.js';
import { portOf, serveThrough, startRelay, type Daemon } from '../product/relayed.js';
import { Seeded } from '../../sim/random.js';
import { keepInStep, type Pace } from './followers.js';
import { Moments } from './moments.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

const ROUNDS = 8;
/** Large enough that the transfer takes some time. */
const FILE_BYTES_MAX = 4_000_000;

class Ground {
  readonly folder = scratch();
  readonly desk = new InProcessDevice(join(this.folder, 'desk'), 'desk', this.folder);
  readonly ticket = join(this.folder, 'ticket');
  relay!: Daemon;
  served!: Daemon;
  private port = 0;

  async lay(): Promise<void> {
    mkdirSync(this.desk.root);
    this.desk.write('readme.md', 'all begin with this\n');
    await this.desk.json(['init']);
    await this.desk.json(['commit', '-m', 'import']);
    await this.startRelay();
    await this.serve();
    const { address } = this.served;
    await this.desk.json(['invite', '--act', 'write', '--via', address, '--out', this.ticket]);
  }

  /** Starts the relay, again at the same port after the first time. */
  async startRelay(): Promise<void> {
    const home = join(this.folder, 'home-relay');
    this.relay = await startRelay(home, `127.0.0.1:${this.port}`);
    this.port = portOf(this.relay.address);
  }

  async serve(): Promise<void> {
    this.served = await serveThrough(this.desk, this.relay.address);
  }

  async leave(): Promise<void> {
    await Promise.all([this.served.stop('SIGKILL'), this.relay.stop('SIGKILL')]);
    discard(this.folder);
  }
}

/** Runs nodes that commit for a while, all through a relay to one server. */
export async function runTenRelayed(pace: Pace): Promise<string> {
  const ground = new Ground();
  await ground.lay();
  try {
    return await keepInStep(ground, pace, [ground.desk]);
  } finally {
    await ground.leave();
  }
}

/** Runs several rounds on one setup. Returns the number of kills that hit a running process. */
export async function runRelayKills(seed: number): Promise<string> {
  const random = new Seeded(seed);
  const moments = new Moments();
  const ground = new Ground();
  await ground.lay();
  const lap = new InProcessDevice(join(ground.folder, 'lap'), 'lap', ground.folder);
  let hits = 0;
  try {
    await lap.in(ground.folder).json(['join', ground.ticket, lap.root]);
    let acknowledged = await held(ground.desk);
    for (let round = 0; round < ROUNDS; round++) {
      lap.write(`${round}.bin`, random.bytes(random.int(1, FILE_BYTES_MAX)));
      await lap.json(['commit', '--force']);
      const child = startWn(['--json', '-C', lap.root, 'sync'], { env: { WN_HOME: lap.home } });
      const sync = finished(child);
      if (await moments.meet('sync', sync, random)) hits += 1;
      const victim = random.int(0, 2);
      if (victim === 0) child.kill('SIGKILL');
      else await (victim === 1 ? ground.relay : ground.served).stop('SIGKILL');
      const { status, stdout } = await sync;
      if (status === 0) acknowledged += sentBy(onlyDocument(stdout).result);
      const now = await held(ground.desk);
      assert.ok(now >= acknowledged, `round ${round}: ${now} of ${acknowledged} commits are left`);
      if (victim === 1) await ground.startRelay();
      if (victim === 2) await ground.serve();
      await untilMet(lap);
      acknowledged = await held(ground.desk);
      assert.equal(acknowledged, await held(lap), `round ${round}: both hold the same`);
    }
    return `${hits} of ${ROUNDS} kills hit a sync that ran`;
  } finally {
    await ground.leave();
  }
}

/** Syncs until the other device is online again, not just its mailbox. */
export async function untilMet(device: Device): Promise<void> {
  for (;;) {
    const { ok, result, error } = onlyDocument(
      (await device.run(['--json', 'sync', 'origin'])).stdout,
    );
    if (ok && remoteIn(result)?.['mailbox'] !== true) return;
    // While restarting, the device may be neither at the relay nor have a mailbox there.
    const { reason } = (error ?? {}) as { readonly reason?: string };
    assert.ok(ok || reason === 'unavailable', error?.message);
  }
}

/**
 * Returns the commits sent to the device itself. A mailbox is only a cache and can't acknowledge
 * for the device.
 */
function sentBy(result: Readonly<Record<string, unknown>> | undefined): number {
  const remote = remoteIn(result);
  return remote?.['mailbox'] === true ? 0 : Number(remote?.['sent']);
}

function remoteIn(
  result: Readonly<Record<string, unknown>> | undefined,
): Readonly<Record<string, unknown>> | undefined {
  return (result?.['remotes'] as readonly Readonly<Record<string, unknown>>[])[0];
}

async function held(device: Device): Promise<number> {
  const { result } = await device.json(['fsck']);
  assert.deepEqual(result?.['problems'], []);
  return Number(result?.['commits']);
}
