/**
 * A storage in memory. `SimBucket.at` gives each device a connection of its own, which may be bad:
 * requests get lost before or after they had an effect, writes end in the middle or arrive much
 * later, and lists show an older state. Only the slots are always listed as they are, because a storage
 * that decides must do that.
 */
import { WnError } from '../../src/core/errors.js';
import type {
  ConditionalWrites,
  FileStorage,
  StoredFile,
  StoredTags,
} from '../../src/core/ports.js';
import { checkStoredName, nameTakenError } from '../../src/node/storage/names.js';
import type { Seeded } from './random.js';

type Files = ReadonlyMap<string, { readonly bytes: Uint8Array; readonly tag: string }>;

const STATES_KEPT = 20;

class Stall {
  isWaiting = false;
  hasCreated = false;
  end = (): void => undefined;
  readonly ended = new Promise<void>((resolve) => (this.end = resolve));
}

export class SimBucket {
  /** The newest state comes last. */
  private states: Files[] = [new Map()];
  private writes = 0;
  /** Writes that are still on their way. */
  private late: (() => void)[] = [];
  requests = 0;
  /** In a simulated world, the machine of each request. */
  readonly requesters: string[] = [];
  /** The name of each file that was asked for. */
  readonly gotten: string[] = [];
  stall: Stall | null = null;
  /** The service's clock. */
  timeMs: () => number | null = () => null;
  /** Set to overwrite a file although the write has a condition, as some services do. */
  ignoresConditions = false;
  /** Set to cut the connection when some folders are listed. */
  cutsListing: (prefix: string) => boolean = () => false;

  get files(): Files {
    return this.states.at(-1) ?? new Map();
  }

  set files(files: Files) {
    this.states = [...this.states.slice(1 - STATES_KEPT), files];
  }

  olderFiles(random: Seeded): Files {
    return random.pick(this.states);
  }

  write(name: string, bytes: Uint8Array | null): void {
    const files = new Map(this.files);
    if (bytes === null) files.delete(name);
    else files.set(name, { bytes: Uint8Array.from(bytes), tag: `${++this.writes}` });
    this.files = files;
  }

  postpone(write: () => void): void {
    this.late.push(write);
  }

  /** Holds the next conditional write back until `end`. Its caller goes on waiting. */
  stallNextCreate(): Stall {
    return (this.stall = new Stall());
  }

  /** Lets postponed writes arrive. */
  arrive(): void {
    for (const write of this.late.splice(0)) write();
  }

  /** `travel` delays each request, and may fail. By default it waits for a few tasks. */
  at(random: Seeded | null = null, badness = 0, travel = () => someTasks(random)): FileStorage {
    return new Connection(this, random, badness, travel);
  }
}

const isSlot = (name: string): boolean => name.includes('/log-');

class Connection implements FileStorage {
  readonly conditional: ConditionalWrites = {
    isAtomic: false,
    create: (files) => this.create(files),
    timeMs: async () => this.bucket.timeMs(),
  };

  constructor(
    private readonly bucket: SimBucket,
    private readonly random: Seeded | null,
    private readonly badness: number,
    private readonly travel: () => Promise<void>,
  ) {}

  async list(prefix: string): Promise<readonly StoredFile[]> {
    if (prefix !== '') checkStoredName(prefix);
    await this.begin();
    if (this.bucket.cutsListing(prefix))
      throw new WnError('unreachable', 'the connection broke', {
        details: { reason: 'cut_short' },
      });
    const files =
      this.random !== null && this.happens()
        ? this.bucket.olderFiles(this.random)
        : this.bucket.files;
    const slots = [...this.bucket.files].filter(([name]) => isSlot(name));
    return [...[...files].filter(([name]) => !isSlot(name)), ...slots]
      .filter(([name]) => prefix === '' || name.startsWith(`${prefix}/`))
      .map(([name, { bytes, tag }]) => ({ name, size: bytes.byteLength, tag }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  async get(name: string): Promise<Uint8Array | null> {
    checkStoredName(name);
    await this.begin();
    this.bucket.gotten.push(name);
    if (this.happens()) return null;
    const bytes = this.bucket.files.get(name)?.bytes ?? null;
    // Half of it, as from a folder that is being filled.
    return this.happens()
      ? (bytes?.slice(0, bytes.byteLength / 2) ?? null)
      : (bytes?.slice() ?? null);
  }

  async put(
    files: readonly (readonly [name: string, bytes: Uint8Array])[],
    only?: 'new',
  ): Promise<StoredTags> {
    for (const [name] of files) checkStoredName(name);
    await this.begin();
    for (const [name, bytes] of files) {
      if (this.happens()) throw lost();
      const copy = Uint8Array.from(bytes);
      const isFree = (): boolean =>
        only !== 'new' || this.bucket.ignoresConditions || !this.bucket.files.has(name);
      if (this.happens()) {
        this.bucket.postpone(() => isFree() && this.bucket.write(name, copy));
        throw lost();
      }
      if (!isFree()) throw nameTakenError(name);
      this.bucket.write(name, copy);
    }
    if (this.happens()) throw lost();
    return new Map(files.map(([name]) => [name, this.bucket.files.get(name)!.tag]));
  }

  private async create(
    files: Parameters<ConditionalWrites['create']>[0],
  ): Promise<readonly StoredFile[] | null> {
    const { bucket } = this;
    for (const [at, [name, bytes]] of files.entries()) {
      checkStoredName(name);
      await this.begin();
      const { stall } = bucket;
      bucket.stall = null;
      if (stall !== null) {
        stall.isWaiting = true;
        await stall.ended;
        stall.hasCreated = !bucket.files.has(name);
      }
      const create = (): boolean => {
        if (bucket.files.has(name) && !bucket.ignoresConditions) return false;
        bucket.write(name, bytes);
        return true;
      };
      if (this.happens()) {
        bucket.postpone(create);
        throw lost();
      }
      if (!create() && at === 0) return null;
    }
    return this.list(files[0]![0].replace(/\/[^/]*$/, ''));
  }

  async delete(names: readonly string[]): Promise<void> {
    for (const name of names) checkStoredName(name);
    await this.begin();
    for (const name of names) {
      if (this.happens()) throw lost();
      this.bucket.write(name, null);
    }
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  private happens(): boolean {
    return this.random?.chance(this.badness) ?? false;
  }

  private async begin(): Promise<void> {
    this.bucket.requests += 1;
    await this.travel();
    if (this.happens()) throw lost();
  }
}

/** Waits a little, so that the devices take turns in any order. */
async function someTasks(random: Seeded | null): Promise<void> {
  const turns = random?.int(0, 5) ?? 0;
  for (let turn = 0; turn < turns; turn++) await new Promise((resolve) => setImmediate(resolve));
}

const lost = (): WnError => new WnError('unreachable', 'the request was lost');
