/**
 * Connects the real ports, keys and working directory to a repository for commands. A batch keeps
 * it open for all of its lines.
 */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import type { Decider } from '../../consensus/driver/decider.js';
import { utf8 } from '../../core/bytes.js';
import { signerFromSeed, type Signer } from '../../core/model/crypto.js';
import { hasCode, nullOn, WnError, safeAndNext } from '../../core/errors.js';
import { printText, say, type UserText } from '../../core/phrase.js';
import type { DiamondTypes } from '../../crdt/text/diamond.js';
import { isPathPattern } from '../../core/text/pathPattern.js';
import { nodeDeflate } from '../../node/deflate.js';
import { deviceMark } from '../../node/deviceMark.js';
import { readText } from '../../node/disk/readFile.js';
import { gitWorkTreeRoot } from '../../node/workDir/gitCheckout.js';
import {
  hasDeviceKey,
  isDeviceKeyProtected,
  isHomeTemporary,
  deviceHomeFolder,
  loadOrCreateDeviceKey,
  type NamedDeviceKey,
} from '../../node/home.js';
import { passphraseCommandOf } from '../../node/deviceSettings.js';
import type { KeyUnlocker } from '../../node/opensshKey.js';
import { isNoLocksError } from '../../node/disk/lock.js';
import { restoreIndexFile, saveIndexFile } from '../../node/index/indexFiles.js';
import { COMMITS_PER_INDEX_COPY, openKeyValue, wipeKeyValue } from '../../node/index/keyValue.js';
import { bootId, inodeIdentity, inodeMark, placeMark } from '../../node/disk/copyIdentity.js';
import { sharedBootId } from '../../node/disk/sharedBootId.js';
import {
  checkPrivateFolder,
  isWritableAsOwner,
  mayBelongToOtherUser,
} from '../../node/disk/trustedRoot.js';
import { openDiskStorage, type NodeStorage } from '../../node/disk/storage.js';
import { openLastWrittenSeqs } from '../../node/disk/writtenLogs.js';
import { openFileNameCounters } from '../../node/disk/namedCounters.js';
import { openWorkDir } from '../../node/workDir/workDir.js';
import { hasUnfinishedPurges } from '../../repo/upkeep/api.js';
import { BOOT_ID_PATH, BOOT_ID_PREFIX } from '../../repo/bootId.js';
import type { Replica, ReplicaPorts } from '../../repo/replica.js';
import { checkRepositoryFormat, settingOf } from '../../repo/config/api.js';
import { replacedRepositoryError, tryCatchUp } from '../../repo/openIndex.js';
import { EMPTY_STRONG_LOG_UPDATE } from '../../repo/strong/api.js';
import { cutOnThread } from '../../node/threadedCutter.js';
import type { WorkCopyWithoutCommit } from '../../tree/commit/edit.js';
import { ALL_CONTENTS, WITHOUT } from '../../repo/omittedFolders.js';
import { findHeldFiles } from '../../tree/hold/heldFiles.js';
import { FilelessCopy } from '../../tree/commit/filelessCopy.js';
import { WorkCopy, type ScanGuard, type Update } from '../../tree/commit/workCopy.js';
import type { TreeState } from '../../tree/snapshot/state.js';
import { compareIfRestored } from '../../tree/restored/compareRestored.js';
import { storeCopyUmask } from '../../tree/snapshot/copyUmask.js';
import { keepRestoreSign } from '../../tree/restored/placeNote.js';
import { VoidedWork } from '../../tree/history/voidedWork.js';
import { carryKey, restoreCarriedKey, unreachableHomeError } from './carriedKey.js';
import { closeRepositorySession, type Context, type RepositorySession } from './context.js';
import { firstFew } from '../../core/text/firstFew.js';
import { afterPurge } from './afterPurge.js';
import { withoutChangesByGit } from './changesByGit.js';
import { Arrivals } from './arrivals.js';
import { folderOptionsOf, openFolder } from './openFolder.js';
import { storeOnce } from './untoldFile.js';
import { storeScanNotices } from './scanNotices.js';
import { workCopyHooks } from './workCopyHooks.js';
import { LedgerStore } from './ledger.js';
import { readStrongChangesAfter } from './ledgerChanges.js';
import { forkStoreOf, recordsForSync, takeFromSync } from './ledgerSync.js';
import { LinkPublisher } from './linkPublisher.js';
import { canDataOutliveFiles, MarkedCopy } from './markedCopy.js';
import { purgeLedgerOf } from './purgeLedger.js';
import { openForReading } from './readOnly.js';
import { forbidRepeating } from './repeatAction.js';
import { withSandboxHint } from './sandbox.js';
import {
  anchorHomeOf,
  findRepository,
  findRepositoryOrNull,
  migrateOutOfWorktree,
  ownDeviceFolder,
  type RepositoryLocation,
} from './location.js';
import { pathInside, relativeWithSlashes } from '../../node/disk/nativePaths.js';
import { NO_PROGRESS } from '../../core/progress.js';
import { pathForShell, wn } from '../../core/hints/commandLine.js';
import { cutHistoryError } from '../../repo/damage/record.js';
import { openReplica } from '../../repo/openReplica.js';
import { openDiskRoom } from '../../node/disk/room.js';
import type { View } from '../../repo/view.js';
import { entryByKey } from '../../repo/spelling.js';
import { presentPath, storedPath } from '../../tree/paths/typedPath.js';
import { TypedPaths } from './typedPaths.js';
import { repackArrived } from '../../repo/upkeep/api.js';

export class Repository implements RepositorySession {
  readonly typed: TypedPaths;
  readonly arrivals: Arrivals;
  readonly voided: VoidedWork;
  /** A second guard for commits, after that against Git's changes. */
  extraGuard: ScanGuard | null = null;

  constructor(
    readonly location: RepositoryLocation,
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
  ) {
    this.typed = new TypedPaths(location, context);
    this.arrivals = new Arrivals(context, this, own);
    this.voided = new VoidedWork(replica, signer);
  }

  async aroundUpdate(state: TreeState, update: Update): ReturnType<Update> {
    await compareIfRestored(this.own, state);
    return this.voided.around(state, update);
  }

  get indexState(): 'whole' | 'damaged' | 'replaced' {
    return this.replica.index.state;
  }

  /** The folder with the key that this process would sign with. */
  get keyFolder(): string {
    return deviceKeyFolder(this.context, this.location);
  }

  get work(): WorkCopyWithoutCommit {
    return this.own;
  }

  /**
   * Converts a path argument, relative to the user's folder, to a path in the workspace, spelled as it
   * is stored. Names in the view `first` win, for a command that reads a revision. Throws `usage`.
   */
  path(argument: string, first?: View): string {
    return storedPath(this.own, this.typed.path(argument), first);
  }

  /** Like `path`, for something that is to be made. Deleted files and folders play no part. */
  newPath(argument: string): string {
    return presentPath(this.own, this.typed.path(argument));
  }

  /**
   * Like `path`, for commands on tasks. Outside the workspace, a path as `wn` prints it means that
   * task, even if the current folder has a file of the same name.
   */
  printedPath(argument: string, first?: View): string {
    const folder = this.location.seenFrom?.folder;
    const isOutside = folder !== undefined && pathInside(folder, this.context.cwd) === null;
    const entry = isOutside && argument !== '' ? entryByKey(this.replica.view, argument) : null;
    return entry?.path ?? this.path(argument, first);
  }

  withPlaceHint(error: WnError): WnError {
    return withSandboxHint(this.location, error);
  }

  pathFromCurrentFolder(path: string): string {
    const relative = relativeWithSlashes(this.context.cwd, join(this.location.root, path)) || '.';
    return path.endsWith('/') ? `${relative}/` : relative;
  }

  pathAdvice(argv: readonly string[]): string | null {
    const { view } = this.replica;
    const fromTop = argv.find((argument) => {
      const path = this.typed.known(argument);
      return path !== undefined && !entryByKey(view, path) && entryByKey(view, argument) !== null;
    });
    if (fromTop === undefined) return null;
    const meant = this.pathFromCurrentFolder(fromTop);
    return `paths begin at the current folder, so write ${pathForShell(meant)}`;
  }

  /** Like `under`, but throws `not_found` if a path is neither in the workspace nor on disk. */
  existing(argv: readonly string[]): readonly string[] | undefined {
    const paths = this.under(argv);
    for (const [index, path] of (paths ?? []).entries()) {
      const isThere = path === '' || this.replica.view.entry(path) !== null;
      if (isThere || this.work.dir.stat(path) !== null) continue;
      const argument = argv[index] ?? path;
      const why = isPathPattern(path) ? ', and this command takes no patterns' : '';
      throw new WnError('not_found', `nothing is at ${argument}${why}`, {
        hint:
          hintForRevision(argument) ??
          safeAndNext('nothing was changed', say`see ${wn('list')} and ${wn('status')}`),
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
      await this.replica.signAhead(await this.signer());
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

  async afterAction(): Promise<void> {
    await this.arrivals.settleIfNoted();
    if (this.replica.hasTakenRawChunks) await repackArrived(this.replica);
  }

  async close(): Promise<void> {
    try {
      await this.flush();
      await this.afterAction();
    } finally {
      await this.replica.close();
    }
  }
}

/**
 * Opens the repository around the current folder, unless it is open. Throws `no_repository` and
 * other errors.
 */
export function openCurrentRepository(context: Context): Repository | Promise<Repository> {
  const { session } = context.shared;
  if (!(session instanceof Repository)) return openHere(context, false);
  session.own.lockTimeoutMs = context.lockTimeoutMs;
  session.replica.author.tokens = [];
  // Other processes may have written since the batch's last line.
  if (tryCatchUp(session.replica)) return session;
  return session.replica.repairIndex(context.lockTimeoutMs).then(() => session);
}

/**
 * Like `openCurrentRepository`, for a program that serves one call after the other. After another
 * process has rebuilt the index, the open repository would show old files and refuse all changes.
 */
export async function openRepositoryForCall(context: Context): Promise<Repository> {
  const { session } = context.shared;
  if (session instanceof Repository && session.replica.index.isWiped)
    await closeRepositorySession(context);
  return openCurrentRepository(context);
}

/** Like `openCurrentRepository`, for the few commands that can work with a damaged history. */
export async function openRepositoryToHeal(context: Context): Promise<Repository> {
  const isOpen = context.shared.session instanceof Repository;
  return isOpen ? openCurrentRepository(context) : openHere(context, true);
}

async function openHere(context: Context, heals: boolean): Promise<Repository> {
  const repository = await openRepositoryAt(
    context,
    await migrateOutOfWorktree(findRepository(context.cwd, context.env)),
    heals,
  );
  if (!heals && repository.replica.knownDamage.isHistoryCut) {
    await repository.close();
    throw cutHistoryError();
  }
  context.shared.session = repository;
  await context.warm?.noteOpened();
  const { purges, strong } = repository.replica;
  if (!purges.isEmpty || strong.unreadOrders.length > 0) await resumePurges(repository);
  await refillRemovedFolder(repository);
  return repository;
}

/** Comes before a command reads files such as `wn.yaml`. If it fails, the command must still run. */
async function refillRemovedFolder({ own }: Repository): Promise<void> {
  if (own instanceof MarkedCopy && own.wasRemoved) await tryUpdateFiles(own);
}

async function tryUpdateFiles(work: WorkCopy): Promise<void> {
  await work.updateFiles().catch(nullOn('damage', 'busy', 'read_only', 'disk_full', 'unsafe_mode'));
}

/** Goes on with a purge that was interrupted. If that can't be done now, the command must still run. */
async function resumePurges({ replica, own }: Repository): Promise<void> {
  if (!hasUnfinishedPurges(replica) && !replica.purges.isDue('files')) return;
  await tryUpdateFiles(own);
}

/** Opens a repository at a known location. The caller closes it. For `heals`, see `ReplicaPorts`. */
export async function openRepositoryAt(
  context: Context,
  location: RepositoryLocation,
  heals = true,
  isRemote = false,
): Promise<Repository> {
  const home = (): string => anchorHomeOf(location) ?? deviceHomeFolder(context.env);
  const signer = deviceSigner(context, location);
  const ports = Object.assign(createDiskPorts(context, location, home), {
    heals,
    signer,
    isRemote,
  });
  await checkBeforeOpening(ports, location);
  const replica = await openReplica(ports, context.lockTimeoutMs).catch((error: unknown) => {
    const isReadOnly = hasCode(error, 'read_only', 'disk_full');
    const isOthers = hasCode(error, 'unsafe_mode') && !isWritableAsOwner(location.data);
    if (isReadOnly || isOthers || isNoLocksError(error))
      return openForReading(ports, error as WnError);
    throw withSandboxHint(location, error);
  });
  // A process that lives on would run out of descriptors, and keep the drive from being ejected.
  void replica.closed.then(() => ports.storage.close());
  return repositoryFromReplica(context, location, replica);
}

/** Must come before anything is written in a copy's data. Throws if its format is too new. */
export async function checkBeforeOpening(
  ports: ReplicaPorts,
  { root }: RepositoryLocation,
): Promise<void> {
  await checkRepositoryFormat(ports.storage);
  await keepRestoreSign(ports, openWorkDir(root));
}

/** Opens another repository for `work`, also from a line of a batch, and closes it. */
export async function withRepositoryAt<T>(
  context: Context,
  location: RepositoryLocation,
  work: (repository: Repository) => Promise<T>,
): Promise<T> {
  const repository = await openRepositoryAt({ ...context, inBatch: false }, location);
  try {
    await refillRemovedFolder(repository);
    return await work(repository);
  } finally {
    await repository.close();
  }
}

export function repositoryFromReplica(
  context: Context,
  location: RepositoryLocation,
  replica: Replica,
): Repository {
  const dir = openFolder(context, location.root, {
    savedRoot: location.data,
    wasExecutable: (path) => work.wasExecutable(path),
    ...folderOptionsOf(replica, context),
  });
  const signer = replica.ports.signer ?? deviceSigner(context, location);
  const hasNoFiles = replica.ports.isBare || settingOf(replica.config, WITHOUT) === ALL_CONTENTS;
  const WithFiles = canDataOutliveFiles(location) ? MarkedCopy.bind(null, location) : WorkCopy;
  const Copy = hasNoFiles ? FilelessCopy : WithFiles;
  const work: WorkCopy = new Copy(replica, dir, signer, context.lockTimeoutMs, {
    grouped: context.inBatch,
    aroundUpdate: (state, update) => repository.aroundUpdate(state, update),
    guard: (state, scanned, moves) => {
      const marked = work instanceof MarkedCopy ? work : undefined;
      const all = marked?.withoutRemovedFiles(scanned, moves) ?? scanned;
      const inGit = gitWorkTreeRoot(location.root) && { location, work, state };
      const found = inGit ? withoutChangesByGit(inGit, all, moves, marked?.cleaned) : all;
      return repository.extraGuard?.(state, found, moves) ?? found;
    },
    hooks: workCopyHooks(context, { location, replica }, replica, () => repository.arrivals),
    onRecorded: async (scan) => {
      if (context.interactive)
        await storeCopyUmask(replica.ports.storage, context.umask ?? process.umask());
      await storeScanNotices(work, scan);
    },
    onOutsideLinks: (paths) => storeOnce(replica, 'outsideLinks', paths),
    heldFiles: (state) => findHeldFiles(replica, state),
    onPurge: (step) => afterPurge(context, repository, step),
    onAside: (paths, folder) => {
      const which = firstFew(paths.toSorted(), 1);
      const place = join(location.data, folder);
      replica.ports.onRepair?.(`put local changes of ${which} aside, in ${place}`);
    },
  });
  const repository: Repository = new Repository(location, replica, work, context, signer);
  repository.arrivals.publisher = new LinkPublisher(context, repository, work, repository.arrivals);
  return repository;
}

export interface DiskPorts extends ReplicaPorts {
  readonly storage: NodeStorage;
}

type DiskContext = Pick<Context, 'clock' | 'rng' | 'progress' | 'watchWrite'> &
  Partial<Pick<Context, 'stderr' | 'quiet' | 'userEnv' | 'directory'>>;

/** `home` is the device's home, for copies that write logs of their own. */
export function createDiskPorts(
  {
    clock,
    rng,
    progress = NO_PROGRESS,
    stderr,
    quiet,
    watchWrite,
    userEnv,
    directory,
  }: DiskContext,
  location: RepositoryLocation,
  home?: () => string,
): DiskPorts {
  const { data } = location;
  const anchorHome = anchorHomeOf(location);
  checkPrivateFolder(data);
  const index = join(data, 'index');
  const storage = openDiskStorage(data, watchWrite);
  const boot = sharedBootId(bootId(data), join(data, BOOT_ID_PATH), BOOT_ID_PREFIX);
  let folder: string | null = null;
  let mark: string | undefined;
  const place = (): string => (mark ??= placeMark(data));
  return {
    storage,
    room: openDiskRoom(data, anchorHome && dirname(anchorHome)),
    clock,
    rng,
    progress,
    isBare: anchorHome !== null,
    deflate: nodeDeflate,
    diamondTypes,
    openIndex: async (wipe) => {
      const found = inodeIdentity(data);
      if (found !== (folder ??= found)) throw replacedRepositoryError();
      if (wipe) await wipeKeyValue(index);
      return openKeyValue(index, isWritableAsOwner(data));
    },
    onRepair: (message) => {
      const text = printText(message, { directory });
      if (quiet !== true) void stderr?.write(`${text}\n`).catch(() => undefined);
    },
    indexFiles: {
      commitsPerCopy: COMMITS_PER_INDEX_COPY,
      save: (path, holdsText) => saveIndexFile(index, join(data, path), holdsText),
      restore: (path, receipt) => restoreIndexFile(index, join(data, path), receipt),
    },
    get bootId() {
      return boot();
    },
    ...(home !== undefined && {
      written: openLastWrittenSeqs(() => join(home(), 'written', place())),
    }),
    get placeMark() {
      return place();
    },
    deviceMark: () => (userEnv === undefined ? null : deviceMark(userEnv, data)),
    get isOthers() {
      return mayBelongToOtherUser(data);
    },
    seatMarks: () => ({ folder: inodeMark(data), ledger: inodeMark(join(data, 'strong/log')) }),
    reached: openFileNameCounters(join(data, 'strong/reached')),
    cutWindow: (window) => cutOnThread(window),
    strong: async (after, genesis) => {
      if ((await storage.size('strong/log')) === null) return EMPTY_STRONG_LOG_UPDATE;
      return readStrongChangesAfter(storage, after, genesis);
    },
    purgeLedger: async (replica) => purgeLedgerOf(replica),
    ledger: (replica) => new LedgerStore(replica),
    strongRecords: {
      forks: (replica) => forkStoreOf(replica),
      read: async (replica, ...range) => recordsForSync(replica, ...range),
      take: async (replica, ...batch) => takeFromSync(replica, ...batch),
    },
  };
}

function diamondTypes(): DiamondTypes {
  return createRequire(import.meta.url)('diamond-types-node') as DiamondTypes;
}

/**
 * Returns a function that gives the signer of a repository's device. It loads the key at first use,
 * because most commands never sign.
 */
export function deviceSigner(
  context: Context,
  location: RepositoryLocation,
): () => Promise<Signer> {
  let signer: Promise<Signer> | undefined;
  const load = async (): Promise<Signer> => {
    const key = signerFromSeed((await deviceKey(context, location)).seed);
    const sign: Signer['sign'] = (tagged) => {
      context.warm?.noteEffect();
      forbidRepeating(context);
      return key.sign(tagged);
    };
    return { publicKey: key.publicKey, sign };
  };
  return () => (signer ??= load());
}

/** A file in the repository's data with the path of its device's key folder. */
const HOME_FILE = 'home';

/**
 * Records the path of the device's home in the repository. Other processes on this machine that can
 * read the key may then act as this device. A temporary home can vanish, so the repository then
 * gets the key itself.
 */
export async function recordDeviceHome(context: Context, ports: ReplicaPorts): Promise<void> {
  await ports.storage.replace(HOME_FILE, utf8(`${deviceHomeFolder(context.env)}\n`));
  if (isHomeTemporary(context.env)) await carryKey(context, ports);
}

/**
 * Returns a context that acts as the device of another repository on this machine. If that device's
 * key isn't readable, the context keeps this user's device.
 */
export function contextAsDeviceOf(context: Context, { data }: RepositoryLocation): Context {
  const home = readText(join(data, HOME_FILE))?.trimEnd();
  const there = { ...context, inBatch: false };
  if (home === undefined || !hasDeviceKey(home)) return there;
  // A repository from elsewhere may name a home of its own, whose settings must not run a command.
  const { env } = context;
  const isOwn = home === deviceHomeFolder(env);
  const command = isOwn ? {} : { WN_PASSPHRASE_COMMAND: passphraseCommandOf(env) };
  return { ...there, env: { ...env, ...command, WN_HOME: home } };
}

/**
 * Loads the key of the device that works in a repository, by default the one around the current
 * folder. With a null `location`, loads the user's own key.
 */
export async function deviceKey(
  context: Context,
  location: RepositoryLocation | null = currentLocation(context),
): Promise<NamedDeviceKey> {
  const home = deviceKeyFolder(context, location);
  const isOwn = home !== deviceHomeFolder(context.env);
  if (!isOwn && isHomeTemporary(context.env) && !hasDeviceKey(home)) {
    const known = location === null ? null : readText(join(location.data, HOME_FILE));
    if (known !== null) throw unreachableHomeError(known.trimEnd());
    await restoreCarriedKey(home, currentLocation(context));
  }
  return deviceKeyIn(context, home);
}

/** The folder from which `deviceKey` loads the key. */
export function deviceKeyFolder(
  context: Context,
  location: RepositoryLocation | null = currentLocation(context),
): string {
  const own = location && (anchorHomeOf(location) ?? ownDeviceFolder(location));
  return own !== null && existsSync(own) ? own : deviceHomeFolder(context.env);
}

/** Asks for a passphrase now. Later, the question would run into a time-out, or couldn't be asked. */
export async function unlockKeyAtTerminal(context: Context): Promise<void> {
  if (context.canAsk && isDeviceKeyProtected(deviceKeyFolder(context))) await deviceKey(context);
}

export function keyUnlockerOf(context: Context): KeyUnlocker {
  return async (locked) => (await import('./unlockKey.js')).unlockKey(context, locked);
}

/** The open repository may be that of the Git checkout, which the current folder isn't in. */
function currentLocation({ cwd, env, shared: { session } }: Context): RepositoryLocation | null {
  return (
    findRepositoryOrNull(cwd, env) ?? (session instanceof Repository ? session.location : null)
  );
}

/** Creates the key at first use, with `name` as the device's name. */
export function deviceKeyIn(
  context: Context,
  home: string,
  name?: string,
): Promise<NamedDeviceKey> {
  return loadOrCreateDeviceKey(home, {
    rng: context.rng,
    unlock: keyUnlockerOf(context),
    ...(name !== undefined && { name }),
  });
}

/** A hint for arguments that look like a Git revision but were taken for a path or id. */
function hintForRevision(word: string): UserText | undefined {
  if (!/^(?:HEAD|@|[\w/]+~\d*$)/.test(word)) return undefined;
  return say`@ is the newest state, and @~3 the one before the last three commits of this device: ${wn('diff', { from: '@~3' })}, ${wn('show', ['PATH'], { at: '@~3' })}`;
}
