/**
 * The state of one device's copy of a workspace: logs, index and fold. `Replica` adds the lock and
 * writing. Code that only reads takes this type.
 */
import { checkCommit, type Commit } from '../core/model/commit.js';
import type { WnError } from '../core/errors.js';
import { rootNode, type DeviceId, type NodeId } from '../core/model/ids.js';
import type { UserText } from '../core/phrase.js';
import type { Clock, IndexFiles, KeyValue, Rng } from '../core/ports.js';
import type { DiamondTypes } from '../crdt/text/diamond.js';
import { PurgeOrders } from './history/purgeOrders.js';
import { Authority } from './rights/authority.js';
import { Blobs } from './blobs/blobs.js';
import { ArrivingBuilds } from './blobs/arrivingBuilds.js';
import { currentBlobRefs, MissingChunkTracker } from './blobs/wanted.js';
import type { Config } from './config/configFiles.js';
import { KnownDamage } from './damage/record.js';
import { Fold } from './fold/fold.js';
import { History } from './history/history.js';
import { key, type Tables } from './index/tables.js';
import { IndexNote } from './index/notes.js';
import { IndexQueries } from './indexQueries.js';
import { LogStore } from './log/store.js';
import type { CopyLocation } from './strong/seat.js';
import { StrongLog, type StrongLogUpdate } from './strong/strongLog.js';
import { withoutUntrustedCommands } from './trustedCommands.js';
import { View } from './view.js';
import type { LogHighWaterMarks } from './log/highWaterMarks.js';
import { NO_PROGRESS, type ProgressPort } from '../core/progress.js';
import { isPartialCopy } from './oldVersions.js';
import { omitsFolders, OmittedFolders } from './omittedFolders.js';
import { toHex } from '../core/bytes.js';
import type { WindowCutter } from '../core/model/cutWindow.js';
import type { ChunkPorts } from './blobs/chunkStore.js';

export interface ReplicaStatePorts extends CopyLocation, ChunkPorts {
  readonly clock: Clock;
  readonly rng: Rng;
  readonly progress?: ProgressPort;
  /** Loads the text merge engine when a document first has concurrent edits. */
  readonly diamondTypes: () => DiamondTypes;
  /** Opens the index. `wipe` starts with an empty one. */
  readonly openIndex: (wipe: boolean) => Promise<KeyValue>;
  /** Tells the user that damaged data was made again. */
  readonly onRepair?: (message: UserText) => void;
  /** Absent where no copy of the index is kept. */
  readonly indexFiles?: IndexFiles | undefined;
  /** Absent where this copy writes no logs of its own. */
  readonly written?: LogHighWaterMarks;
  /** True for an anchor's copy, which shows nothing and only passes commits on. */
  readonly isBare?: boolean;
  /** If true, a rebuild of the index cuts damaged logs for a sync to heal, instead of failing. */
  readonly heals?: boolean;
  /** Identifies the machine's current boot. The unsynced index is only valid until the next one. */
  readonly bootId: string;
  readonly cutWindow: WindowCutter;
  /**
   * Effects of the local strong log after an entry. The genesis commit identifies the founder of
   * the consensus group.
   */
  readonly strong: (after: number, genesis: Commit) => Promise<StrongLogUpdate>;
}

export class ReplicaState {
  readonly store: LogStore;
  readonly history: History;
  readonly index: IndexQueries;
  readonly fold: Fold;
  readonly view: View;
  readonly authority: Authority;
  readonly blobs: Blobs;
  readonly wanted: MissingChunkTracker;
  /** Null unless this is an anchor's copy. */
  readonly arrivingBuilds: ArrivingBuilds | null;
  readonly strong: StrongLog;
  readonly purges: PurgeOrders;
  readonly knownDamage: KnownDamage;
  /** The reason why the index lacks a part of the logs. Null if all were readable. */
  damage: WnError | null = null;
  /** Increases before and after a purge or the repair of a fork rewrites segments. */
  rewrites = 0;
  protected settings: Config;
  /** The genesis commit, cached because each decision of the consensus group needs it. */
  private first: Commit | null = null;
  /** Identifies the last `Replica.renew` that `refresh` has seen. */
  private renewed: string | null = null;

  constructor(
    readonly ports: ReplicaStatePorts,
    settings: Config,
    /** Only for `src/repo`. Other layers use `index` and `note`. */
    readonly tables: Tables,
  ) {
    this.settings = withoutUntrustedCommands(settings, ports);
    const { workspace: ws } = settings;
    this.knownDamage = new KnownDamage(ports.storage, () => ports.clock.wallMs());
    const suspect = (file: string): void => this.knownDamage.suspect(file);
    this.store = new LogStore(ports.storage, ports.deflate, suspect);
    this.purges = new PurgeOrders(ports.storage);
    this.history = new History(tables, ws, this.store, this.purges);
    this.index = new IndexQueries(this.history);
    this.fold = new Fold(this.history, ports.diamondTypes);
    this.authority = new Authority(tables, this.history, this.fold, ws);
    this.blobs = new Blobs(ports, tables, suspect);
    this.wanted = new MissingChunkTracker(tables, this.blobs, {
      recordOf: (node) => this.fold.node(node),
      oldVersionsUpToMs: () =>
        omitsFolders(this.settings) ? Infinity : this.settings.oldVersionsUpToMs,
      isPartialCopy: () => this.isPartialCopy,
      omitsFolders: () => omitsFolders(this.settings),
      omitted: () => new OmittedFolders(this),
    });
    const shownBlobsOf = (node: NodeId) => currentBlobRefs(this.fold.node(node));
    this.arrivingBuilds = ports.isBare ? new ArrivingBuilds(this.blobs, shownBlobsOf) : null;
    this.strong = new StrongLog(tables, this.fold, this.wanted, this.history);
    this.view = new View(this.history, this.fold, this.blobs, ws);
  }

  get progress(): ProgressPort {
    return this.ports.progress ?? NO_PROGRESS;
  }

  get config(): Config {
    return this.settings;
  }

  get isPartialCopy(): boolean {
    return isPartialCopy(this.settings, null);
  }

  get root(): NodeId {
    return rootNode(this.ws);
  }

  get ws(): string {
    return this.config.workspace;
  }

  get device(): DeviceId {
    return this.config.device;
  }

  /** The workspace's first commit. Null if it isn't here yet. */
  get genesis(): Commit | null {
    if (this.first?.id !== this.ws) this.first = this.history.genesis();
    return this.first;
  }

  /** Checks a commit from outside. Throws `invalid`. */
  check(commit: Commit): void {
    this.fold.groups.keep(commit.id, checkCommit(commit, this.device));
  }

  note(name: string, { untilReboot = false } = {}): IndexNote {
    return new IndexNote(this.tables, name, untilReboot);
  }

  /** Worknodes that changed since the files were last updated. */
  dirtyNodes(): readonly NodeId[] {
    return this.tables.suffixes(key.table('dirty'));
  }

  hasDirtyNodes(): boolean {
    return this.tables.hasPrefix(key.table('dirty'));
  }

  /** Clears all caches, because another process may have changed the index. */
  refresh(): void {
    // The index is renewed whenever segments are rewritten, so cached records may have moved.
    const renewed = toHex(this.tables.get(key.meta('renewed')) ?? new Uint8Array());
    if (renewed !== this.renewed) this.store.forgetRead();
    this.store.forgetTails();
    this.renewed = renewed;
    const orders = this.purges.all;
    this.purges.refresh();
    if (this.purges.all !== orders) this.fold.groups.forget();
    this.blobs.forgetDamaged();
    this.strong.refresh();
    this.history.refresh();
    this.fold.refresh();
    this.authority.refresh();
    this.view.refresh();
  }
}
