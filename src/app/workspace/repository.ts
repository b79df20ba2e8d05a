/**
 * Connects the real ports, keys and working directory to a repository for commands. A batch keeps
 * it open for all of its lines.
 */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, relative, resolve, sep } from 'node:path';
import type { Decider } from '../../consensus/driver/decider.js';
import { utf8 } from '../../core/bytes.js';
import { signerFromSeed, type Signer } from '../../core/model/crypto.js';
import { WnError } from '../../core/errors.js';
import { pathWord } from '../../core/text/shellWord.js';
import type { DiamondTypes } from '../../crdt/text/diamond.js';
import { nodeDeflate } from '../../node/deflate.js';
import { readText } from '../../node/disk/readFile.js';
import { gitIgnoresCase, gitRulesAbove } from '../../node/workDir/gitRules.js';
import {
  hasDeviceKey,
  homeFolder,
  loadOrCreateDeviceKey,
  type DeviceKey,
} from '../../node/home.js';
import { isLockless } from '../../node/disk/lock.js';
import { openKeyValue, wipeKeyValue } from '../../node/disk/keyValue.js';
import { bootId, inodeMark, placeMark } from '../../node/disk/copyIdentity.js';
import { checkRoot, isOthers } from '../../node/disk/trustedRoot.js';
import { openStorage, type NodeStorage } from '../../node/disk/storage.js';
import { writtenLogsIn } from '../../node/disk/writtenLogs.js';
import { namedCountersIn } from '../../node/disk/namedCounters.js';
import { openWorkDir } from '../../node/workDir/workDir.js';
import { Replica, type ReplicaPorts } from '../../repo/replica.js';
import { checkFormat } from '../../repo/config/settings.js';
import { NO_STRONG_LOG } from '../../repo/strongLog.js';
import { encodeOwn } from '../../repo/writer.js';
import { chunkBoundaries } from '../../tree/text/chunker.js';
import type { WorkFolder } from '../../tree/commit/edit.js';
import { WorkCopy } from '../../tree/commit/workCopy.js';
import type { Context, Session } from './context.js';
import type { LedgerStore } from './ledger.js';
import { openForReading } from './readOnly.js';
import {
  findRepository,
  findRepositoryOrNull,
  migrateOutOfWorktree,
  type Location,
} from './location.js';

const PATHS_CACHED_MAX = 1_000;

export class Repository implements Session {
  /** A cache, because the lines of a batch repeat their arguments. */
  private readonly paths = new Map<string, string>();

  constructor(
    readonly location: Location,
    readonly replica: Replica,
    /**
     * Commits without checking claims. Commands should get a committer from
     * `strong/commitLevel.ts`.
     */
    readonly own: WorkCopy,
    private readonly context: Context,
    readonly signer: () => Promise<Signer>,
    /** Set for a guest, whose requests to the group are submitted by the device that hosts it. */
    readonly hostDecider: Decider | null = null,
  ) {}

  get work(): WorkFolder {
    return this.own;
  }

  /**
   * Converts a path argument, relative to the user's folder, to a path in the workspace. Throws
   * `usage`.
   */
  path(argument: string): string {
    const known = this.paths.get(argument);
    if (known !== undefined) return known;
    if (argument === '') {
      // An empty path usually comes from an unset variable in a script, so it mustn't mean
      // everything.
      throw new WnError('usage', 'the path is empty', {
        hint: 'nothing was changed; is a variable not set? For everything here, write .',
      });
    }
    const absolute = resolve(this.context.cwd, argument);
    const below = `${this.location.root}${sep}`;
    const path = absolute.startsWith(below)
      ? toSlashes(absolute.slice(below.length))
      : toSlashes(relative(this.location.root, absolute));
    if (path === '..' || path.startsWith('../')) {
      throw new WnError('usage', `${argument} is outside the workspace`, {
        hint: `paths are below ${this.location.root}`,
      });
    }
    if (this.paths.size >= PATHS_CACHED_MAX) this.paths.clear();
    this.paths.set(argument, path);
    return path;
  }

  pathAdvice(argv: readonly string[]): string | null {
    const { view } = this.replica;
    const fromTop = argv.find((argument) => {
      const path = this.paths.get(argument);
      return path !== undefined && view.entry(path) === null && view.entry(argument) !== null;
    });
    if (fromTop === undefined) return null;
    const meant = relative(this.context.cwd, join(this.location.root, fromTop)) || '.';
    return `paths begin at the current folder, so write ${pathWord(meant)}`;
  }

  /** Like `under`, but throws `not_found` if a path is neither in the workspace nor on disk. */
  existing(argv: readonly string[]): readonly string[] | undefined {
    const paths = this.under(argv);
    for (const [index, path] of (paths ?? []).entries()) {
      const isThere = path === '' || this.replica.view.entry(path) !== null;
      if (isThere || this.work.dir.stat(path) !== null) continue;
      const argument = argv[index] ?? path;
      throw new WnError('not_found', `nothing is at ${argument}`, {
        hint: hintForRevision(argument) ?? 'nothing was changed; see wn list and wn status',
      });
    }
    return paths;
  }

  /** Converts path arguments. Undefined, which means everything, if there are none. */
  under(argv: readonly string[]): readonly string[] | undefined {
    return argv.length === 0 ? undefined : argv.map((argument) => this.path(argument));
  }

  async encode(): Promise<void> {
    if (this.replica.history.unwritten.length === 0) return;
    try {
      await encodeOwn(this.replica, await this.signer());
    } catch (error) {
      // `sync` fails in the same way, and reports it for all lines.
      if (!(error instanceof WnError)) throw error;
    }
  }

  /** Makes a batch's changes so far durable. More changes follow at once. */
  async sync(): Promise<void> {
    await this.work.syncGroup();
  }

  /** Makes a batch's changes so far durable, and updates the files on disk. */
  async flush(): Promise<void> {
    await this.work.flushGroup();
  }

  async close(): Promise<void> {
    try {
      await this.flush();
    } finally {
      await this.replica.close();
    }
  }
}

function toSlashes(path: string): string {
  return sep === '/' ? path : path.split(sep).join('/');
}

/**
 * Opens the repository around the current folder, unless it is open. Throws `no_repository` and
 * other errors.
 */
export function openRepository(context: Context): Repository | Promise<Repository> {
  const { session } = context.shared;
  if (!(session instanceof Repository)) return openHere(context);
  session.replica.catchUp(); // other processes may have written since the batch's last line
  session.own.lockTimeoutMs = context.lockTimeoutMs;
  return session;
}

async function openHere(context: Context): Promise<Repository> {
  const repository = await openAt(
    context,
    await migrateOutOfWorktree(findRepository(context.cwd, context.env)),
  );
  context.shared.session = repository;
  return repository;
}

/** Opens a repository at a known location. The caller closes it. */
export async function openAt(context: Context, location: Location): Promise<Repository> {
  const ports = portsOf(context, location, () => homeFolder(context.env));
  await checkFormat(ports.storage);
  const replica = await Replica.open(ports, context.lockTimeoutMs).catch((error: unknown) => {
    const isReadOnly = error instanceof WnError && error.code === 'read_only';
    if (isReadOnly || isLockless(error)) return openForReading(ports, error as WnError);
    throw error;
  });
  return repositoryOf(context, location, replica);
}

/** Opens another repository for `work`, also from a line of a batch, and closes it. */
export async function workingIn<T>(
  context: Context,
  location: Location,
  work: (repository: Repository) => Promise<T>,
): Promise<T> {
  const repository = await openAt({ ...context, inBatch: false }, location);
  try {
    return await work(repository);
  } finally {
    await repository.close();
  }
}

export function repositoryOf(context: Context, location: Location, replica: Replica): Repository {
  const dir = openWorkDir(location.root, {
    savedRoot: location.data,
    outerRules: () => gitRulesAbove(location.root, context.env),
    rulesIgnoreCase: (onDisk) => gitIgnoresCase(location.root, context.env, onDisk),
    wasExecutable: (path) => work.wasExecutable(path),
  });
  const signer = deviceSigner(context, location);
  const work: WorkCopy = new WorkCopy(replica, dir, signer, context.lockTimeoutMs, context.inBatch);
  return new Repository(location, replica, work, context, signer);
}

export interface DiskPorts extends ReplicaPorts {
  readonly storage: NodeStorage;
}

/** `home` is the device's home, for copies that write logs of their own. */
export function portsOf(
  { clock, rng }: Pick<Context, 'clock' | 'rng'>,
  { data }: Location,
  home?: () => string,
): DiskPorts {
  checkRoot(data);
  const index = join(data, 'index');
  const storage = openStorage(data);
  let mark: string | undefined;
  const place = (): string => (mark ??= placeMark(data));
  return {
    storage,
    clock,
    rng,
    deflate: nodeDeflate,
    diamondTypes,
    openIndex: (wipe) => {
      if (wipe) wipeKeyValue(index);
      return openKeyValue(index);
    },
    bootId: bootId(data),
    ...(home !== undefined && { written: writtenLogsIn(() => join(home(), 'written', place())) }),
    get placeMark() {
      return place();
    },
    get isOthers() {
      return isOthers(data);
    },
    seatMarks: () => ({ folder: inodeMark(data), ledger: inodeMark(join(data, 'strong/log')) }),
    reached: namedCountersIn(join(data, 'strong/reached')),
    chunks: chunkBoundaries,
    strong: async (after, genesis) => {
      if ((await storage.size('strong/log')) === null) return NO_STRONG_LOG;
      return (await import('./ledger.js')).strongAfter(storage, after, genesis);
    },
    strongRecords: {
      isHeld: () => storage.readSync('strong/log', 0, 1) !== null,
      read: async (replica, after) => (await loadLedgerStore(replica)).recordsForSync(after),
      take: async (replica, after, records) =>
        (await loadLedgerStore(replica)).takeFromSync(after, records),
    },
  };
}

async function loadLedgerStore(replica: Replica): Promise<LedgerStore> {
  return (await import('./ledger.js')).ledgerStoreOf(replica);
}

function diamondTypes(): DiamondTypes {
  return createRequire(import.meta.url)('diamond-types-node') as DiamondTypes;
}

/**
 * Returns a function that gives the signer of a repository's device. It loads the key at first use,
 * because most commands never sign.
 */
export function deviceSigner(context: Context, location: Location): () => Promise<Signer> {
  let signer: Promise<Signer> | undefined;
  return () => (signer ??= deviceKey(context, location).then((key) => signerFromSeed(key.seed)));
}

/**
 * The key folder of a repository with a device of its own (`wn clone --as`). All other repositories
 * use the user's device.
 */
export function ownDeviceFolder({ data }: Location): string {
  return join(data, 'device');
}

/** A file in the repository's data with the path of its device's key folder. */
const HOME_FILE = 'home';

/**
 * Records the path of the device's home in the repository. Other processes on this machine that can
 * read the key may then act as this device.
 */
export async function noteHome({ env }: Context, { storage }: ReplicaPorts): Promise<void> {
  await storage.replace(HOME_FILE, utf8(`${homeFolder(env)}\n`));
}

/**
 * Returns a context that acts as the device of another repository on this machine. If that device's
 * key isn't readable, the context keeps this user's device.
 */
export function asThere(context: Context, { data }: Location): Context {
  const home = readText(join(data, HOME_FILE))?.trimEnd();
  const there = { ...context, inBatch: false };
  if (home === undefined || !hasDeviceKey(home)) return there;
  return { ...there, env: { ...context.env, WN_HOME: home } };
}

/**
 * Loads the key of the device that works in a repository, by default the one around the current
 * folder. With a null `location`, loads the user's own key.
 */
export function deviceKey(
  context: Context,
  location: Location | null = findRepositoryOrNull(context.cwd, context.env),
): Promise<DeviceKey> {
  const own = location === null ? null : ownDeviceFolder(location);
  return deviceKeyIn(context, own !== null && existsSync(own) ? own : homeFolder(context.env));
}

/** Creates the key at first use, with `name` as the device's name. */
export function deviceKeyIn(context: Context, home: string, name?: string): Promise<DeviceKey> {
  const passphraseFile = context.env['WN_PASSPHRASE_FILE'];
  return loadOrCreateDeviceKey(home, {
    rng: context.rng,
    ...(passphraseFile !== undefined && { passphraseFile }),
    ...(name !== undefined && { name }),
  });
}

/** A hint for arguments that look like a Git revision but were taken for a path or id. */
function hintForRevision(word: string): string | undefined {
  if (!/^(?:HEAD|@|[\w/]+~\d*$)/.test(word)) return undefined;
  return '@ is the newest state, and @~3 the one before the last three commits of this device: wn diff --from @~3, wn show PATH --at @~3';
}
