/** What a process that stays has cached goes once nobody uses it. A cache returns the same object again. */
import assert from 'node:assert/strict';
import { mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { LiveWorkspace } from '../../src/app/live/liveWorkspace.js';
import { AnchorFolder } from '../../src/app/servers/anchorFolder.js';
import { HostedWorkspacePool } from '../../src/app/servers/anchorWorkspaces.js';
import { findRepository } from '../../src/app/workspace/location.js';
import { openRepositoryAt } from '../../src/app/workspace/repository.js';
import type { SharedReplica } from '../../src/sync/shared.js';
import { memoryContext } from '../cli/memory.js';
import { workspaceOfOne } from '../commands/machine.js';
import { SimClock, untilDiskIsIdle } from '../sim/clock.js';

/** No such chunks are on disk, so only the cache can return them. */
const [USED, UNUSED] = ['11'.repeat(32), '22'.repeat(32)];

for (const place of ['a live workspace', 'an anchor']) {
  describe(`the caches of ${place}`, () => {
    let clock: SimClock;
    let shared: SharedReplica;
    const cleanUps: (() => unknown)[] = [];

    beforeEach(async () => {
      const { desk, dispose } = await workspaceOfOne({ 'a.md': 'a\n' });
      cleanUps.push(dispose);
      clock = new SimClock({ settle: untilDiskIsIdle });
      clock.jump(Date.now() - clock.wallMs());
      const context = memoryContext({ cwd: desk.folder, env: { WN_HOME: desk.home }, clock });
      const repository = await openRepositoryAt(context, findRepository(desk.folder, {}));
      if (place === 'a live workspace') {
        const live = new LiveWorkspace(context, repository);
        cleanUps.push(() => live.close().then(() => repository.close()));
        shared = live.shared;
        return;
      }
      const { ws } = repository.replica;
      await repository.close();
      const folder = new AnchorFolder(join(desk.root, 'anchor'));
      mkdirSync(folder.locate(ws).root, { recursive: true });
      renameSync(repository.location.data, folder.locate(ws).data);
      const hosts = new HostedWorkspacePool(context, folder, assert.ifError);
      const hosted = (await hosts.acquire(ws))!;
      cleanUps.push(() => (hosted.release(), hosts.pool.closeAll()));
      shared = hosted.shared;
    });
    afterEach(async () => {
      // Closing waits for its turn, by the clock.
      for (const cleanUp of cleanUps.splice(0).reverse())
        await Promise.all([cleanUp(), clock.advance(1_000)]);
    });

    it('keep only the chunks that are in use, although changes never pause', async () => {
      const { blobs } = shared.replica;
      for (const hash of [USED, UNUSED]) blobs.rememberBase({ hash, bytes: new Uint8Array(9) });
      for (let second = 0; second < 11; second++) {
        shared.noteChunkWrite();
        await clock.advance(1_000);
        assert.notEqual(blobs.readBase(USED), null);
      }
      assert.equal(blobs.readBase(UNUSED), null);
      await clock.advance(10_000);
      assert.equal(blobs.readBase(USED), null);
    });

    it('drop commits and their ops', async () => {
      const { history, fold, ws } = shared.replica;
      const at = history.find(ws)!;
      const commit = history.commit(at);
      const groups = fold.groups.of(commit);
      shared.announce();
      await clock.advance(1_000);
      assert.equal(history.commit(at), commit);
      assert.equal(fold.groups.of(commit), groups);
      await clock.advance(10_000);
      assert.notEqual(history.commit(at), commit);
      assert.notEqual(fold.groups.of(commit), groups);
      assert.deepEqual(fold.groups.of(commit), groups);
    });

    it('drop the places and pasts of commits', async () => {
      const { history, ws } = shared.replica;
      const at = history.find(ws)!;
      const frontier = history.causality.frontierOf(at);
      assert.equal(history.find(ws), at);
      // True if the cache had a past that was used since the last call.
      assert.equal(history.causality.dropUnused(), true);
      history.causality.frontierOf(at);
      shared.announce();
      await clock.advance(11_000);
      assert.equal(history.causality.dropUnused(), false);
      assert.deepEqual(history.causality.frontierOf(at), frontier);
      assert.notEqual(history.find(ws), at);
      assert.deepEqual(history.find(ws), at);
    });

    it('drop the encoded ops that the history of a file has read', async () => {
      const { history, fold, ws } = shared.replica;
      const at = history.find(ws)!;
      const writtenGroups = history.writtenGroups.bind(history);
      let reads = 0;
      history.writtenGroups = (...given) => (reads++, writtenGroups(...given));
      fold.groups.forget();
      const op = fold.groups.op(history, at, 0);
      shared.announce();
      await clock.advance(1_000);
      assert.deepEqual([fold.groups.op(history, at, 0), reads], [op, 1]);
      await clock.advance(10_000);
      assert.deepEqual([fold.groups.op(history, at, 0), reads], [op, 2]);
    });

    it('wake no idle process once they are empty', async () => {
      const { replica } = shared;
      const drop = replica.trimCaches.bind(replica);
      let calls = 0;
      replica.trimCaches = () => (calls++, drop());
      replica.blobs.rememberBase({ hash: UNUSED, bytes: new Uint8Array(9) });
      shared.announce();
      await clock.advance(60_000);
      assert.equal(calls, 2);
    });
  });
}
