/**
 * A simulated machine with a copy of the workspace. Disk, index, files, clock and key come from a
 * seed; Replica and WorkCopy are the real code. The process can be killed, and the power cut, at
 * any step (`Fuse`).
 */
import { createRequire } from 'node:module';
import { deflateRawSync } from 'node:zlib';
import { crc32c } from '../../src/core/encoding/crc32c.js';
import { decodeCanonical, encodeCanonical } from '../../src/core/encoding/canonical.js';
import { toHex } from '../../src/core/bytes.js';
import { signerFromSeed, type Signer } from '../../src/core/model/crypto.js';
import type { Clock, Deflate, IndexFiles, KeyValue } from '../../src/core/ports.js';
import type { StrongChange } from '../../src/core/model/strong.js';
import type { DiamondTypes } from '../../src/crdt/text/diamond.js';
import { nodeDeflate } from '../../src/node/deflate.js';
import type { Replica, ReplicaPorts } from '../../src/repo/replica.js';
import type { RosterEntry, StrongLogUpdate } from '../../src/repo/strong/strongLog.js';
import { cutWindow } from '../../src/core/model/cutWindow.js';
import { WorkCopy } from '../../src/tree/commit/workCopy.js';
import { findHeldFiles } from '../../src/tree/hold/heldFiles.js';
import type { SimClock } from '../sim/clock.js';
import { SimDisk } from '../sim/disk.js';
import { SimFiles } from '../sim/files.js';
import { SimKeyValue } from '../sim/keyvalue.js';
import { type Seeded, SimRng } from '../sim/random.js';
import type { SimStorage } from '../sim/storage.js';
import { SimWorkDir, type Step } from '../sim/workdir.js';
import { clashesOf, type ShownClash } from './clashes.js';
import { Fuse } from './fuse.js';
import { openReplica, reindexReplica } from '../../src/repo/openReplica.js';

const LOCK_TIMEOUT_MS = 0;
const ALL_KEYS = { from: Uint8Array.of(0), to: new Uint8Array(8).fill(255) };

/** Compresses synchronously, because a thread pool doesn't follow virtual time. */
const DEFLATE: Deflate = {
  ...nodeDeflate,
  deflateRaw: (bytes) => Promise.resolve(deflateRawSync(bytes)),
};

const require = createRequire(import.meta.url);
const diamondTypes = (): DiamondTypes => require('diamond-types-node') as DiamondTypes;

export interface DeviceOptions {
  readonly name: string;
  readonly random: Seeded;
  readonly clock: SimClock;
  /** The seed of the key of the same person's other copy; a new one if missing. */
  readonly seed?: Uint8Array;
}

export class Device {
  readonly name: string;
  readonly random: Seeded;
  readonly clock: SimClock;
  readonly seed: Uint8Array;
  readonly signer: Signer;
  /** Ends the current process at a chosen step that reaches disk or files. */
  fuse = new Fuse();
  /** Called before a process changes a file or folder. The process gets any error that it throws. */
  beforeChange: (step: Step, path: string) => void = () => undefined;
  readonly disk: SimDisk;
  readonly files: SimFiles;
  placeMark: string;
  /** Lower it to get a synced copy of the index. */
  commitsPerIndexCopy = Infinity;
  private index = new SimKeyValue();
  private readonly rng: SimRng;
  private boots = 1;
  private readonly strongLog: StrongChange[] = [];
  private readonly rosterLog: RosterEntry[] = [];
  private clashesSeen: readonly ShownClash[] = [];
  /** The files at which a commit has noticed a bug, and has made up for it. */
  readonly mismatched: string[] = [];
  private storage: SimStorage;
  private dir: SimWorkDir;
  private opened: { readonly replica: Replica; readonly work: WorkCopy } | null = null;

  constructor({ name, random, clock, seed }: DeviceOptions) {
    this.name = name;
    this.random = random;
    this.clock = clock;
    this.seed = seed ?? random.bytes(32);
    this.signer = signerFromSeed(this.seed);
    this.rng = new SimRng(random.fork());
    this.disk = new SimDisk({ random: random.fork(), clock: this.diskClock });
    this.files = new SimFiles({ clock });
    this.placeMark = toHex(random.bytes(8));
    this.storage = this.disk.open();
    this.dir = this.openDir();
  }

  private get diskClock(): Clock {
    const write = (run: () => void): void => this.fuse.write(run);
    return {
      wallMs: () => 0,
      monotonicMs: () => 0,
      after: (_, run) => (write(run), () => undefined),
    };
  }

  get replica(): Replica {
    return this.running.replica;
  }

  get work(): WorkCopy {
    return this.running.work;
  }

  /** A random user may delete a line that has just arrived. That looks like an old buffer, but is meant. */
  async commitAsMeant() {
    const first = await this.work.commit({ message: null });
    const stale = first.refused.filter(({ guard }) => guard === 'stale');
    if (stale.length === 0) return first;
    const staleSaveAnswers = new Map(stale.map(({ path }) => [path, false]));
    const { ops, refused } = await this.work.commit({ message: null, staleSaveAnswers });
    return { ops: first.ops + ops, refused };
  }

  private get running(): { readonly replica: Replica; readonly work: WorkCopy } {
    if (this.opened === null) throw new Error(`${this.name} is not running`);
    return this.opened;
  }

  get ports(): ReplicaPorts {
    return {
      storage: this.storage,
      clock: this.clock,
      rng: this.rng,
      deflate: DEFLATE,
      diamondTypes,
      openIndex: (wipe) => {
        if (wipe) this.index.wipe();
        return Promise.resolve(this.fused(this.index));
      },
      indexFiles: this.indexFiles(),
      bootId: `boot ${this.boots}`,
      placeMark: this.placeMark,
      cutWindow: async (window) => cutWindow(window),
      strong: (after) => Promise.resolve(this.strongAfter(after)),
    };
  }

  private indexFiles(): IndexFiles {
    const { storage, fuse } = this;
    const receiptOf = (bytes: Uint8Array): Buffer => Buffer.from(`${crc32c(bytes)}`);
    return {
      commitsPerCopy: this.commitsPerIndexCopy,
      save: async (path) => {
        const bytes = encodeCanonical([...this.index.range(ALL_KEYS)]);
        await storage.remove(path);
        await storage.append(path, bytes);
        return receiptOf(bytes);
      },
      restore: async (path, receipt) => {
        const bytes = await storage.read(path);
        if (bytes === null || !receiptOf(bytes).equals(receipt)) return false;
        this.index.wipe();
        fuse.burn();
        this.index.write(decodeCanonical(bytes, Infinity) as [Uint8Array, Uint8Array][]);
        return true;
      },
    };
  }

  /** Returns the changes of the strong log after an entry. */
  private strongAfter(after: number): StrongLogUpdate {
    const changes = this.strongLog.filter((change) => change.index > after);
    const roster = this.rosterLog.filter((entry) => entry.index > after);
    const index = Math.max(this.strongLog.at(-1)?.index ?? 0, this.rosterLog.at(-1)?.index ?? 0);
    return { index, changes, roster, successions: [] };
  }

  /** Adds those entries of a roster's log that this device lacks, as a ledger would. */
  async takeRoster(log: readonly RosterEntry[]): Promise<void> {
    const after = this.replica.strong.index;
    this.rosterLog.push(...log.filter(({ index }) => index > after));
    await this.replica.takeStrong(() => Promise.resolve(this.strongAfter(after)));
  }

  /** Adds changes of a strong log, as a ledger would. */
  async takeStrong(changes: readonly StrongChange[]): Promise<void> {
    await this.replica.takeStrong(() => {
      this.strongLog.push(...changes);
      const index = this.strongLog.at(-1)?.index ?? 0;
      return Promise.resolve({ index, changes, successions: [] });
    });
  }

  /** Returns the same repository with a separate index, for comparison. */
  spare(): ReplicaPorts {
    const index = new SimKeyValue();
    return { ...this.ports, indexFiles: undefined, openIndex: () => Promise.resolve(index) };
  }

  /** Returns the conflicts that the user may know of, even while no process runs. */
  clashes(): readonly ShownClash[] {
    if (this.opened !== null) this.clashesSeen = [...clashesOf(this.opened.replica)];
    return this.clashesSeen;
  }

  /** Starts a process with a replica that was created or opened with `ports`. */
  run(replica: Replica): void {
    const signer = (): Promise<Signer> => Promise.resolve(this.signer);
    const work = new WorkCopy(replica, this.dir, signer, LOCK_TIMEOUT_MS, {
      heldFiles: (state) => findHeldFiles(replica, state),
      onRecorded: async ({ mismatched }) => void this.mismatched.push(...mismatched),
    });
    this.opened = { replica, work };
  }

  async open(): Promise<void> {
    this.run(await openReplica(this.ports));
  }

  /** Ends the process normally and starts another. */
  async reopen(): Promise<void> {
    await this.replica.close();
    await this.open();
  }

  /** Rebuilds the index from nothing. */
  async reindex(): Promise<void> {
    await this.replica.close();
    this.run(await reindexReplica(this.ports));
  }

  /** Kills the process like kill -9. Everything written stays, acknowledged or not. */
  kill(): void {
    this.clashes();
    this.fuse.end();
    this.disk.kill(this.storage);
  }

  /** Cuts the power. The index isn't synced, so it may come back whole, older, or not at all. */
  cutPower(olderIndex: SimKeyValue | null = null): void {
    this.clashes();
    this.fuse.end();
    this.disk.crash();
    this.files.cutPower(this.random);
    this.boots += 1;
    if (olderIndex !== null) this.index = olderIndex;
    else if (this.random.bool()) this.index.wipe();
  }

  /** Returns a copy of the index, as in a backup. */
  async copyIndex(): Promise<SimKeyValue> {
    const copy = new SimKeyValue();
    copy.write(this.index.range(ALL_KEYS));
    return copy;
  }

  /** Prepares the next process after the end of one; `open` starts it. */
  restart(): void {
    this.fuse = new Fuse();
    this.opened = null;
    this.storage = this.disk.open();
    this.dir = this.openDir();
  }

  private openDir(): SimWorkDir {
    const { fuse } = this;
    const dir = new SimWorkDir(this.files, this.disk);
    dir.before = (step, path) => {
      fuse.check();
      if (step === 'list' || step === 'stat' || step === 'read') return;
      this.beforeChange(step, path);
      fuse.burn();
    };
    return dir;
  }

  private fused(index: SimKeyValue): KeyValue {
    const { fuse } = this;
    return {
      get: (key) => index.get(key),
      range: (options) => index.range(options),
      write: (changes) => {
        fuse.burn();
        index.write(changes);
      },
      renew: () => index.renew(),
      close: () => index.close(),
    };
  }

  /** Copies everything to another machine or folder like `cp -r`, including the device's key. */
  async copy(name: string, clock: SimClock): Promise<Device> {
    const twin = new Device({ name, random: this.random.fork(), clock, seed: this.seed });
    for (const path of await this.storage.list('')) {
      const bytes = await this.storage.read(path);
      if (bytes !== null) await twin.storage.replace(path, bytes);
    }
    twin.index = await this.copyIndex();
    copyFolder(this.files, twin.files, '');
    await twin.open();
    return twin;
  }
}

function copyFolder(from: SimFiles, to: SimFiles, folder: string): void {
  for (const { name, node } of from.find(folder)?.children.values() ?? []) {
    const path = folder === '' ? name : `${folder}/${name}`;
    if (node.kind === 'folder') {
      to.mkdir(path);
      copyFolder(from, to, path);
    } else if (node.kind === 'symlink') {
      to.symlink(path, node.target);
    } else {
      to.save(path, node.content.bytes);
      if (node.executable) to.chmod(path, true);
    }
  }
}
