/** Tests stored checkpoints, including damaged files. */
import assert from 'node:assert/strict';
import { WnError } from '../../src/core/errors.js';
import { SYNC_CHECKPOINT_FILE_BYTES_MAX } from '../../src/core/limits.js';
import {
  CheckpointStore,
  lastDeviceAtRemote,
  peerCheckpointPath,
  type CheckpointStorage,
} from '../../src/sync/checkpointStore.js';
import { BASES_KEPT_MAX } from '../../src/sync/checkpointBases.js';
import { vectorOf } from '../../src/sync/session/have.js';
import type { Checkpoint } from '../../src/sync/session/store.js';
import { remoteStatePath } from '../../src/sync/remoteFiles.js';

const [DESK, LAP] = ['d1'.repeat(32), '1a'.repeat(32)];
const checkpoint: Checkpoint = {
  version: 1,
  credential: Uint8Array.of(1, 2, 3),
  have: vectorOf([{ dev: DESK, epoch: 'ee'.repeat(8), seq: 41, head: 'ab'.repeat(8) }]),
};

class Files implements CheckpointStorage {
  constructor(readonly files = new Map<string, Uint8Array>()) {}
  list = async (folder: string): Promise<string[]> =>
    [...this.files.keys()].filter((path) => path.startsWith(`${folder}/`)).sort();
  remove = async (path: string): Promise<void> => void this.files.delete(path);
  readSync = (path: string, from = 0, to = Infinity): Uint8Array | null =>
    this.files.get(path)?.slice(from, to) ?? null;
  replace = async (path: string, bytes: Uint8Array): Promise<void> => {
    this.files.set(path, bytes);
  };
}

describe('kept checkpoints', () => {
  it('come back whole, each for its own peer', async () => {
    const storage = new Files();
    const kept = new CheckpointStore(storage, peerCheckpointPath);
    kept.put(DESK, checkpoint);
    assert.deepEqual(kept.get(DESK), checkpoint, 'before it is saved');
    await kept.save();
    const again = new CheckpointStore(storage, peerCheckpointPath);
    assert.deepEqual(again.get(DESK), checkpoint);
    assert.equal(again.get(LAP), null);
  });

  it('of a remote are good for the device that left them, and say which that was', async () => {
    const storage = new Files();
    const path = (): string => remoteStatePath('origin', 'checkpoint');
    const kept = new CheckpointStore(storage, path);
    assert.equal(lastDeviceAtRemote(storage, 'origin'), null);
    kept.put(DESK, checkpoint);
    await kept.save();
    assert.equal(lastDeviceAtRemote(storage, 'origin'), DESK);
    assert.equal(new CheckpointStore(storage, path).get(LAP), null);
  });

  it('are lost without harm where the disk takes no writes', async () => {
    const storage = new Files();
    storage.replace = () => Promise.reject(new WnError('read_only', 'no'));
    const kept = new CheckpointStore(storage, peerCheckpointPath);
    kept.put(DESK, checkpoint);
    await kept.save();
    assert.equal(new CheckpointStore(storage, peerCheckpointPath).get(DESK), null);
  });

  it('are not written where nothing has changed', async () => {
    const storage = new Files();
    await new CheckpointStore(storage, peerCheckpointPath).save();
    assert.equal(storage.files.size, 0);
  });

  it('count for nothing where the file is damaged, cut or not ours', async () => {
    const storage = new Files();
    const kept = new CheckpointStore(storage, peerCheckpointPath);
    kept.put(DESK, checkpoint);
    await kept.save();
    const path = peerCheckpointPath(DESK);
    const good = Buffer.from(storage.files.get(path) ?? []).toString();
    const bad = [
      '',
      'null',
      '[]',
      '{}',
      good.slice(0, -5),
      good.replace('"have":[[', '"have":[['.slice(0, -1)),
      good.replace('41', '"41"'),
      good.replace(/"credential":"\w+"/, '"credential":"xyz"'),
      good.replace('eeee', 'EEEE'),
      good.padEnd(SYNC_CHECKPOINT_FILE_BYTES_MAX) + '}',
    ];
    for (const text of bad) {
      storage.files.set(path, Buffer.from(text));
      const read = new CheckpointStore(storage, peerCheckpointPath).get(DESK);
      if (text.startsWith(good)) assert.deepEqual(read, checkpoint, 'what is beyond is not read');
      else assert.equal(read, null, text.slice(0, 80));
    }
  });
});

describe('checkpoints of callers in a large workspace', () => {
  const deviceOf = (n: number): string => n.toString(16).padStart(4, '0').repeat(16);
  const checkpointWith = (logs: number, seqOf: (log: number) => number): Checkpoint => {
    const [epoch, head] = ['ee'.repeat(8), 'ab'.repeat(8)];
    const heads = Array.from({ length: logs }, (_, n) => ({
      dev: deviceOf(n),
      epoch,
      seq: seqOf(n),
      head,
    }));
    return { ...checkpoint, have: vectorOf(heads) };
  };
  async function save(storage: Files, peer: number, saved: Checkpoint): Promise<void> {
    const store = new CheckpointStore(storage, peerCheckpointPath);
    store.put(deviceOf(peer), saved);
    await store.save();
  }
  /** Reads as another process would. */
  const load = ({ files }: Files, peer: number): Checkpoint | null =>
    new CheckpointStore(new Files(files), peerCheckpointPath).get(deviceOf(peer));

  it('share one base, and list only what differs from it', async () => {
    const storage = new Files();
    const all = [0, 1, 2, 3].map((peer) =>
      checkpointWith(300 - peer, (log) => Number(log === peer)),
    );
    await Promise.all(all.slice(0, 3).map((each, peer) => save(storage, peer, each)));
    await save(new Files(storage.files), 3, all[3]!);
    assert.equal((await storage.list('remotes/bases')).length, 1);
    for (const [peer, each] of all.entries()) {
      assert.deepEqual(load(storage, peer), each);
      assert.ok(storage.files.get(peerCheckpointPath(deviceOf(peer)))!.byteLength < 1_000);
    }
  });

  it('keep their version, but no vector, once their base is removed or damaged', async () => {
    const storage = new Files();
    for (let peer = 0; peer <= BASES_KEPT_MAX; peer++)
      await save(
        storage,
        peer,
        checkpointWith(70, () => peer),
      );
    const bases = await storage.list('remotes/bases');
    assert.equal(bases.length, BASES_KEPT_MAX);
    assert.deepEqual(
      load(storage, 1),
      checkpointWith(70, () => 1),
    );
    storage.files.set(bases[0]!, storage.files.get(bases[1]!)!);
    for (const peer of [0, 1])
      assert.deepEqual(load(storage, peer), { ...checkpoint, have: vectorOf([]) });
  });
});
