/** Workspaces that are open while somebody uses them. The next user may come while they close. */
import assert from 'node:assert/strict';
import { mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { Hosts, placeOfWorkspace } from '../../src/app/servers/hosts.js';
import { realWorld } from '../../src/node/world/world.js';
import { repositoryAt, type Location } from '../../src/app/workspace/location.js';
import { openAt, workingIn } from '../../src/app/workspace/repository.js';
import { WorkspaceServer } from '../../src/app/servers/workspaceServer.js';
import { nodeClock } from '../../src/node/clock.js';
import { joinedChannels } from '../../src/sync/path.js';
import { Device, discard, PRODUCT_TEST_MS, scratch } from '../support/device.js';
import { openingNoneTwice } from '../support/openonce.js';
import { memoryContext } from './memory.js';

const CALLERS = 40;

describe('a workspace that closes when the last has left', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let location: Location;
  const context = memoryContext({ clock: nodeClock, lockTimeoutMs: 10_000 });

  beforeEach(async () => {
    folder = scratch();
    const desk = new Device(join(folder, 'desk'), 'desk');
    mkdirSync(desk.root);
    await desk.json(['init']);
    const found = repositoryAt(desk.root);
    assert(found !== null);
    location = found;
  });
  afterEach(() => discard(folder));

  const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

  it('is not opened again before that, whenever somebody calls', async () => {
    const served = new WorkspaceServer(context, location, assert.ifError);
    const answers: Promise<unknown>[] = [];
    await openingNoneTwice(async () => {
      for (let caller = 0; caller < CALLERS; caller++) {
        const [near, far] = joinedChannels();
        await near.close();
        answers.push(served.answer(far));
        for (let turns = 0; turns < caller % 8; turns++) await turn();
      }
      for (const error of await Promise.all(answers)) {
        assert.match(String(error), /ended too early/);
      }
    });
  });

  it('nor after work that fails before it waits for anything', async () => {
    const fail = (): never => {
      throw new Error('outside the workspace');
    };
    await openingNoneTwice(async () => {
      for (let times = 0; times < 2; times++) {
        await assert.rejects(workingIn(context, location, fail), /outside the workspace/);
      }
    });
  });

  it('nor at an anchor', async () => {
    const repository = await openAt(context, location);
    const { ws } = repository.replica;
    await repository.close();
    const place = placeOfWorkspace(join(folder, 'anchor'), ws);
    mkdirSync(place.root, { recursive: true });
    renameSync(location.data, place.data);
    const hosts = new Hosts(
      memoryContext({ ...realWorld, lockTimeoutMs: 10_000 }),
      join(folder, 'anchor'),
    );
    await openingNoneTwice(async () => {
      for (let caller = 0; caller < CALLERS; caller++) {
        const hosted = await hosts.enter(ws);
        assert.equal(hosted?.shared.replica.ws, ws);
        hosted.leave();
        hosts.closeIdle(0);
        if (caller % 2 === 0) await turn();
      }
      await hosts.closeAll();
    });
  });
});
