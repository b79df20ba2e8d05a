/** The arrival times that a copy records for commits. */
import assert from 'node:assert/strict';
import { WnError } from '../../src/core/errors.js';
import { NO_PROGRESS } from '../../src/core/progress.js';
import {
  ARRIVALS_FILE_BYTES_MAX,
  frontierArrivedBy,
  prepareArrivalsFile,
} from '../../src/repo/arrivals.js';
import type { LogId } from '../../src/core/model/ids.js';
import type { CommitRun } from '../../src/repo/history/transfer.js';
import { advertisedLogHeads, ingestRuns, runsMissingFromPeer } from '../../src/repo/runs.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';

async function people(): Promise<readonly [World, Device, Device]> {
  const world = await World.begin(3, 2);
  return [world, world.first, world.device(1)];
}

async function commit(device: Device, text: string): Promise<void> {
  device.clock.jump(1_000);
  device.files.save('a.md', Buffer.from(`${text}\n`));
  await device.work.commit({ message: text });
}

function logOf({ replica }: Device): LogId {
  return replica.author.log ?? '';
}

describe('arrivals', () => {
  it('tell what was here by a time, whatever the commits say', async () => {
    const [world, ann, bea] = await people();
    const counts: (readonly [ms: number, seq: number])[] = [];
    for (const text of ['one', 'two', 'three']) {
      await commit(bea, text);
      ann.clock.jump(60_000);
      await world.sync(ann, bea);
      const seq = bea.replica.history.log(logOf(bea))?.stored.seq ?? -1;
      counts.push([ann.clock.wallMs(), seq]);
    }
    for (const [ms, seq] of counts) {
      assert.equal((await frontierArrivedBy(ann.replica, ms)).get(logOf(bea)), seq);
      assert.notEqual((await frontierArrivedBy(ann.replica, ms - 10_000)).get(logOf(bea)), seq);
    }
    assert.equal((await frontierArrivedBy(ann.replica, 0)).size, 0);
  });

  it('are noted for the part of a large batch that was written before Ctrl-C', async () => {
    const [world, ann, bea] = await people();
    await world.sync(ann, bea);
    const runs: CommitRun[] = [];
    for (const text of ['one', 'two', 'three']) {
      const heads = advertisedLogHeads(bea.replica.history);
      await commit(bea, text);
      runs.push(...runsMissingFromPeer(bea.replica, heads));
    }
    const storedSeq = (): number | undefined => ann.replica.history.log(logOf(bea))?.stored.seq;
    // The index seems full before each run, and Ctrl-C comes once the first run is written.
    Object.defineProperty(ann.replica.tables, 'changeCount', { value: Infinity });
    const step = async (): Promise<void> => {
      if (storedSeq() === runs[0]!.firstSeq) throw new WnError('interrupted', 'Ctrl-C');
    };
    Object.defineProperty(ann.replica, 'progress', { value: { ...NO_PROGRESS, step } });
    ann.clock.jump(60_000);
    await assert.rejects(ingestRuns(ann.replica, runs), /Ctrl-C/);

    await ann.reopen();
    assert.equal(storedSeq(), runs[0]!.firstSeq);
    const arrived = await frontierArrivedBy(ann.replica, ann.clock.wallMs());
    assert.equal(arrived.get(logOf(bea)), storedSeq());
    assert.equal((await ingestRuns(ann.replica, runs)).added, 2);
    assert.equal(ann.replica.view.hash(), bea.replica.view.hash());
  });

  it('grow coarser, not longer; nothing seems to have come before it did', async () => {
    const [world, ann, bea] = await people();
    const ids: string[] = [];
    for (let at = 0; at < 40; at++) {
      await commit(bea, `${at}`);
      ids.push(bea.replica.history.log(logOf(bea))?.stored.id ?? '');
    }
    await world.sync(ann, bea);
    const { storage } = ann.replica.ports;
    await storage.remove('arrivals');
    const lines = Math.ceil(ARRIVALS_FILE_BYTES_MAX / 65);
    const cameWith = (line: number): number => Math.floor((line * ids.length) / lines);
    const text = Array.from({ length: lines }, (_, line) => `\n${line + 1} ${ids[cameWith(line)]}`);
    await storage.append('arrivals', Buffer.from(text.join('')));
    await storage.append('arrivals', Buffer.from('\n17 torn'));
    await prepareArrivalsFile(ann.replica);
    assert.ok(((await storage.size('arrivals')) ?? Infinity) <= ARRIVALS_FILE_BYTES_MAX / 2);
    const first = bea.replica.history.find(ids[0] ?? '')?.seq ?? 0;
    for (let ms = 1; ms <= lines; ms += 97) {
      const seq = (await frontierArrivedBy(ann.replica, ms)).get(logOf(bea)) ?? -1;
      assert.ok(seq <= first + cameWith(ms - 1), `at ${ms}`);
    }
    const last = await frontierArrivedBy(ann.replica, lines);
    assert.equal(last.get(logOf(bea)), first + ids.length - 1);
    const lately = await frontierArrivedBy(ann.replica, lines - 100);
    assert.equal(lately.get(logOf(bea)), first + cameWith(lines - 101));
  });
});
