/** Workspaces that are open while somebody uses them. The next user may come while they close. */
import assert from 'node:assert/strict';
import { mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { AnchorFolder } from '../../src/app/servers/anchorFolder.js';
import { HostedWorkspacePool } from '../../src/app/servers/anchorWorkspaces.js';
import { repositoryLocationAt, type RepositoryLocation } from '../../src/app/workspace/location.js';
import { openRepositoryAt, withRepositoryAt } from '../../src/app/workspace/repository.js';
import { WorkingCopyHost } from '../../src/app/servers/copyHost.js';
import { encodeMessage, NONCE_BYTES, SYNC_VERSIONS } from '../../src/sync/session/frames.js';
import { nodeClock } from '../../src/node/clock.js';
import { inMemoryChannelPair } from '../../src/sync/inProcess.js';
import { Device, discard, PRODUCT_TEST_MS, scratch } from '../support/device.js';
import { openingNoneTwice } from '../support/openonce.js';
import { memoryContext } from './memory.js';

const CALLERS = 40;
/** The server opens its workspace only for a caller that has greeted. */
const STRANGERS_GREETING = encodeMessage({
  type: 'hello',
  versions: SYNC_VERSIONS,
  workspace: '11'.repeat(32),
  device: '22'.repeat(32),
  mode: 'pull',
  credential: new Uint8Array(),
  nonce: new Uint8Array(NONCE_BYTES),
});

describe('a workspace that closes when the last has left', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let location: RepositoryLocation;
  const context = memoryContext({ clock: nodeClock, lockTimeoutMs: 10_000 });

  beforeEach(async () => {
    folder = scratch();
    const desk = new Device(join(folder, 'desk'), 'desk');
    mkdirSync(desk.root);
    await desk.json(['init']);
    const found = repositoryLocationAt(desk.root);
    assert(found !== null);
    location = found;
  });
  afterEach(() => discard(folder));

  const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

  it('is not opened again before that, whenever somebody calls', async () => {
    const served = new WorkingCopyHost(context, location, assert.ifError);
    const answers: Promise<unknown>[] = [];
    await openingNoneTwice(async () => {
      for (let caller = 0; caller < CALLERS; caller++) {
        const [near, far] = inMemoryChannelPair();
        await near.send(STRANGERS_GREETING);
        answers.push(served.answer(far, 'a stranger'));
        for (let turns = 0; turns < caller % 8; turns++) await turn();
      }
      for (const error of await Promise.all(answers)) {
        assert.match(String(error), /no such workspace here/);
      }
    });
  });

  it('nor after work that fails before it waits for anything', async () => {
    const fail = (): never => {
      throw new Error('outside the workspace');
    };
    await openingNoneTwice(async () => {
      for (let times = 0; times < 2; times++) {
        await assert.rejects(withRepositoryAt(context, location, fail), /outside the workspace/);
      }
    });
  });

  it('nor at an anchor', async () => {
    const repository = await openRepositoryAt(context, location);
    const { ws } = repository.replica;
    await repository.close();
    const anchorFolder = new AnchorFolder(join(folder, 'anchor'));
    const place = anchorFolder.locate(ws);
    mkdirSync(place.root, { recursive: true });
    renameSync(location.data, place.data);
    const hosts = new HostedWorkspacePool(context, anchorFolder, assert.ifError);
    await openingNoneTwice(async () => {
      for (let caller = 0; caller < CALLERS; caller++) {
        const hosted = await hosts.acquire(ws);
        assert.equal(hosted?.shared.replica.ws, ws);
        hosted.release();
        hosts.pool.closeIdle(0);
        if (caller % 2 === 0) await turn();
      }
      await hosts.pool.closeAll();
    });
  });
});
