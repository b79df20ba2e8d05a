/** The keys that this copy knows: reads them from the storage, and gives them to members. */
import { toHex } from '../../core/bytes.js';
import type { StoredFile } from '../../core/ports.js';
import { RIGHT_BITS, hasRights } from '../../caps/acts.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import {
  currentKey,
  unsealKeysFile,
  sealKeysFile,
  withKeysFromFile,
  type StorageKey,
} from './keys.js';
import { keyFilesIn, keysFileName } from './names.js';
import type { StorageSession } from './session.js';

export class Keyring {
  constructor(private readonly session: StorageSession) {}

  /** Reads new and changed `keys` files of others. */
  async read(files: readonly StoredFile[]): Promise<void> {
    const { session } = this;
    const { store, seed: seedOf } = session.given;
    const fresh = keyFilesIn(files).filter(
      ({ writer, name, tag }) =>
        writer !== session.self &&
        session.memory.keyFiles[writer] !== tag &&
        !session.isHopeless(name, tag),
    );
    if (fresh.length === 0) return;
    const seed = await seedOf();
    for (const { name, writer, tag } of fresh) {
      const file = await session.request((storage) => storage.get(name));
      const opened = file && unsealKeysFile(file, seed);
      if (opened?.workspace === store.workspace) {
        const keyFiles = { ...session.memory.keyFiles, [writer]: tag };
        session.memory = {
          ...session.memory,
          keyFiles,
          keys: withKeysFromFile(session.memory.keys, opened),
        };
      } else if (file !== null) session.noteUnreadable(name, tag);
    }
    await session.keep({});
  }

  /**
   * Returns the key for new segments. Creates one if every known key is also held by a device that
   * may no longer read.
   */
  async current(): Promise<StorageKey> {
    const readers = new Set(this.session.given.readers());
    const known = currentKey(this.session.memory.keys, (device) => readers.has(device));
    if (known !== null) return known;
    const { rng, store } = this.session.given;
    const key = { key: toHex(rng.bytes(32)), readers: [], writers: [store.device] };
    await this.session.keep({ keys: [...this.session.memory.keys, key] });
    return key;
  }

  /**
   * Returns a `keys` file that shares `key` with all current readers. Returns null if they are all
   * known to have the key already.
   */
  async fileFor(key: StorageKey): Promise<readonly [name: string, bytes: Uint8Array] | null> {
    const { session } = this;
    const { store, name, readers, signer, rng } = session.given;
    const known = new Set(key.readers);
    const all = readers();
    if (known.size > 0 && all.every((reader) => known.has(reader))) return null;
    const others = session.memory.keys.filter((each) => each.key !== key.key);
    const given = {
      ...{ workspace: store.workspace, name: name(), readers: all },
      key: Buffer.from(key.key, 'hex'),
      older: others.map((each) => Buffer.from(each.key, 'hex')),
    };
    return [keysFileName(session.folder, session.self), sealKeysFile(given, await signer(), rng)];
  }

  /** Records that all current readers have this key. Call it after uploading the `keys` file. */
  async noteGiven({ key, writers }: StorageKey): Promise<void> {
    const { store, readers } = this.session.given;
    const given = { key, readers: readers(), writers: [...new Set([store.device, ...writers])] };
    const keys = this.session.memory.keys.map((each) => (each.key === key ? given : each));
    await this.session.keep({ keys });
  }
}

/**
 * The devices and tickets for which the keys are sealed. Returns none before the genesis commit has
 * arrived.
 */
export function devicesWithReadRight({ authority, ports }: Replica): readonly DeviceId[] {
  const nowMs = ports.clock.wallMs();
  const mayRead = (device: DeviceId): boolean =>
    authority.capsInForce(device, nowMs).some(({ cap }) => hasRights(cap.act, RIGHT_BITS.read));
  return authority.genesis() === null ? [] : authority.allDevices().filter(mayRead);
}
