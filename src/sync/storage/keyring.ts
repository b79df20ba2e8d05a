/**
 * The keys that this copy knows: reads them from the storage, and gives them to members.
 *
 * A `keys` file has all keys for all readers, so it replaces the files that its writer has read. The
 * writer deletes those afterwards. Otherwise each new device would leave a file that names all
 * earlier ones, and the storage would grow with the square of their number.
 */
import { toHex } from '../../core/bytes.js';
import type { StoredFile, NamedBytes } from '../../core/ports.js';
import { RIGHT_BITS, hasRights } from '../../caps/acts.js';
import { leafOf } from '../../caps/attenuate.js';
import type { SignedCap } from '../../caps/cap.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { isWithinValidityPeriod } from '../../repo/rights/api.js';
import { pendingRights } from '../../repo/pendingRights.js';
import { currentKey, unsealKeysFile, sealKeysFile, type StorageKey } from './keys.js';
import { withKeysFile, type KnownKeysFile } from './memory.js';
import { keyFilesIn, keysFileName, keysFolderName } from './names.js';
import type { StorageSession } from './session.js';

/** For this many keys that are out of use, the storage keeps a file that shows why. */
const RETIRED_KEYS_SHOWN = 2;

export class Keyring {
  /** The file that `fileFor` made last. */
  private made: KnownKeysFile | null = null;
  /** True once this exchange has uploaded a `keys` file. */
  hasGiven = false;
  /** True if this exchange has found a key that replaces others, as after a revocation. */
  hasFoundNewKey = false;

  constructor(private readonly session: StorageSession) {}

  /** Reads new and changed `keys` files. Returns false if a listed file was missing. */
  async read(files: readonly StoredFile[]): Promise<boolean> {
    const { session } = this;
    const { store, seed: seedOf } = session.given;
    const listed = keyFilesIn(files);
    const known = new Map(session.memory.keysFiles.map((file) => [file.folder, file]));
    const keysFiles = listed.flatMap(({ writer, tag, size }) => {
      const file = known.get(writer);
      const isSame = (file?.tag ?? tag) === tag && (file?.size ?? size) === size;
      return file !== undefined && isSame ? [{ ...file, tag }] : [];
    });
    session.memory = { ...session.memory, keysFiles };
    const unchanged = new Set(keysFiles.map(({ folder }) => folder));
    const fresh = listed.filter(
      ({ writer, name, tag }) => !unchanged.has(writer) && !session.isHopeless(name, tag),
    );
    if (fresh.length === 0) return true;
    const seed = await seedOf();
    const contents = await Promise.all(
      fresh.map(({ name }) => session.request((storage) => storage.get(name))),
    );
    for (const [at, { name, writer, tag }] of fresh.entries()) {
      const bytes = contents[at] ?? null;
      if (bytes === null) continue;
      const opened = unsealKeysFile(bytes, seed);
      if (opened?.workspace === store.workspace) {
        const isKnown = session.memory.keys.some(({ key }) => key === toHex(opened.key));
        this.hasFoundNewKey ||= !isKnown && opened.older.length > 0;
        session.memory = withKeysFile(session.memory, { folder: writer, tag, bytes }, opened);
      } else session.noteUnreadable(name, tag, keysFolderName(bytes) === writer);
    }
    await session.keep({});
    return !contents.includes(null);
  }

  /**
   * Returns the key for new segments. Creates one if every known key is also held by a device that
   * may no longer read.
   */
  async current(): Promise<StorageKey> {
    const { memory, given } = this.session;
    // Counts this device even without a right. Otherwise it would make a new key at every call.
    const readers = new Set([given.store.device, ...given.readers()]);
    const mayRead = (device: DeviceId): boolean => readers.has(device);
    // A key whose files were deleted may have had a reader that this copy never heard of.
    const offered = memory.keys.filter((key) => this.isOffered(key));
    const known =
      currentKey(offered, mayRead, given.isKnown) ??
      currentKey(memory.keys, mayRead, given.isKnown);
    if (known !== null) return known;
    const key = { key: toHex(given.rng.bytes(32)), readers: [], writers: [given.store.device] };
    await this.session.keep({ keys: [...memory.keys, key] });
    return key;
  }

  /**
   * True if a file in the storage has this key. A file that only adds readers must then follow the
   * commits with their rights. Other writers replace a key that has a reader whom they don't know.
   */
  isOffered({ key }: StorageKey): boolean {
    return this.session.memory.keysFiles.some((file) => file.key === key);
  }

  /**
   * Returns a `keys` file that shares `key` and all older keys with all current readers. Returns null
   * if the storage's files do that already, unless `always` is set.
   */
  async fileFor({ key }: StorageKey, always = false): Promise<NamedBytes | null> {
    const { session } = this;
    const { store, name, signer, rng } = session.given;
    const readers = session.given.readers();
    const older = session.memory.keys.map((each) => each.key).filter((each) => each !== key);
    const reachesAll = (has: (file: KnownKeysFile) => boolean): boolean => {
      const reached = new Set(session.memory.keysFiles.filter(has).flatMap((file) => file.readers));
      return readers.every((reader) => reached.has(reader));
    };
    const isShared =
      reachesAll((file) => file.key === key) &&
      older.every((each) => reachesAll((file) => file.key === each || file.older.includes(each)));
    if (isShared && !always) return null;
    const content = {
      ...{ workspace: store.workspace, name: name(), readers },
      key: Buffer.from(key, 'hex'),
      older: older.map((each) => Buffer.from(each, 'hex')),
    };
    const bytes = sealKeysFile(content, await signer(), rng);
    const folder = keysFolderName(bytes);
    const [size, writer] = [bytes.byteLength, store.device];
    this.made = { folder, tag: null, size, key, older, readers, writer, isFinal: true };
    return [keysFileName(session.folder, folder), bytes];
  }

  /** Uploads a `keys` file if a member or ticket lacks a key, or if `always` is set. */
  async share(always = false): Promise<void> {
    const key = await this.current();
    const file = await this.fileFor(key, always);
    if (file === null) return;
    await this.session.request((storage) => storage.put([file]));
    await this.noteGiven(key);
  }

  /** Records that the file from `fileFor` was uploaded. */
  async noteGiven({ key, writers }: StorageKey): Promise<void> {
    const { session, made } = this;
    if (made === null) return;
    const given = { key, readers: made.readers, writers: [...new Set([made.writer, ...writers])] };
    const replaced = session.memory.keysFiles.map((file) => ({ ...file, isReplaced: true }));
    const supersede = (each: StorageKey): StorageKey => ({ ...each, isSuperseded: true });
    this.hasGiven = true;
    await session.keep({
      keys: session.memory.keys.map((each) => (each.key === key ? given : supersede(each))),
      keysFiles: [...replaced, made],
    });
  }

  /**
   * The files that may be deleted once this copy has replaced them. `inUse`: the folders that have
   * segments.
   */
  dispensable(inUse: ReadonlySet<string>): readonly KnownKeysFile[] {
    const { memory, given } = this.session;
    const readers = new Set(given.readers());
    // Earlier versions overwrite the file in their own folder. If they did so just before the
    // deletion, a new key would be lost with all that it seals.
    const mayDelete = ({ folder, writer, isFinal }: KnownKeysFile): boolean =>
      isFinal ||
      (!inUse.has(folder) && (given.storage.deletesOnlyAsListed === true || !readers.has(writer)));
    const byKey = Map.groupBy(memory.keysFiles, ({ key }) => key);
    const retired = memory.keys
      .map(({ key }) => byKey.get(key) ?? [])
      .map((files) => ({ files, shown: filesNamingOutsiders(files, readers) }))
      .filter(({ shown }) => shown.length > 0);
    const kept = retired
      .filter(
        ({ files }, at) => at >= retired.length - RETIRED_KEYS_SHOWN || !files.every(mayDelete),
      )
      .flatMap(({ shown }) => shown);
    // Nobody knows a runner that has committed nothing. With only its signature left, the next new
    // copy would distrust the key and make another one, which such runners don't get.
    const mustVouch = ({ writer }: KnownKeysFile): boolean =>
      given.isSilent === true && readers.has(writer);
    return memory.keysFiles.filter(
      (file) => mayDelete(file) && !kept.includes(file) && !mustVouch(file),
    );
  }
}

/**
 * A few of `files` that name every device among their readers that may not read. They tell a copy
 * that was offline to stop using their key. They also serve a reader whose right hasn't arrived here.
 */
function filesNamingOutsiders(
  files: readonly KnownKeysFile[],
  readers: ReadonlySet<DeviceId>,
): readonly KnownKeysFile[] {
  const named = new Set(readers);
  return [...files]
    .sort((a, b) => b.readers.length - a.readers.length)
    .filter((file) => {
      const before = named.size;
      for (const reader of file.readers) named.add(reader);
      return named.size > before;
    });
}

/** Tells whether a device has ever had a right, as far as this copy knows. */
export function knownDevicesOf({ authority }: Replica): (device: DeviceId) => boolean {
  return (device) => authority.deviceOf(device).caps.length > 0;
}

/**
 * The devices and tickets for which the keys are sealed, by all stored commits, even pending ones.
 * Returns none before the genesis commit has arrived.
 */
export function devicesWithReadRight(replica: Replica): readonly DeviceId[] {
  const { authority, ports } = replica;
  if (authority.genesis() === null) return [];
  const nowMs = ports.clock.wallMs();
  const { granted, revokes } = pendingRights(replica);
  const reads = ({ cap }: SignedCap): boolean => hasRights(cap.act, RIGHT_BITS.read);
  const mayRead = (device: DeviceId): boolean =>
    authority
      .capsInForce(device, nowMs)
      .some((signed) => reads(signed) && !revokes(authority.chainOf(signed.id) ?? []));
  const newcomers = granted
    .filter((chain) => !authority.isRevoked(chain, null) && !revokes(chain))
    .map(leafOf)
    .filter((signed) => reads(signed) && isWithinValidityPeriod(signed, nowMs));
  const known = authority.allDevices().filter(mayRead);
  return [...new Set([...known, ...newcomers.map(({ cap }) => cap.aud)])];
}
