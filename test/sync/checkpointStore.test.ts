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
import type { Checkpoint } from '../../src/sync/session/store.js';
import { remoteStatePath } from '../../src/sync/remoteFiles.js';

const [DESK, LAP] = ['d1'.repeat(32), '1a'.repeat(32)];
const checkpoint: Checkpoint = {
  version: 1,
  credential: Uint8Array.of(1, 2, 3),
  have: [{ dev: DESK, epoch: 'ee'.repeat(8), seq: 41, head: 'ab'.repeat(8) }],
};

class Files implements CheckpointStorage {
  readonly files = new Map<string, Uint8Array>();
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
