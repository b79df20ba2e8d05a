/** Opens an anchor's workspaces for its sessions, its voters and its board. Checks no rights. */
import { rethrowIfBug } from '../../core/errors.js';
import type { WorkspaceId } from '../../core/model/ids.js';
import { checkRepositoryFormat } from '../../repo/config/api.js';
import { hasUnfinishedPurges } from '../../repo/upkeep/api.js';
import { entriesReached, giveUpSeatIfRolledBack } from '../../repo/strong/api.js';
import { SharedReplica } from '../../sync/shared.js';
import { expireCaches } from '../live/cacheExpiry.js';
import { compressWhenIdle } from '../live/idleCompression.js';
import { keepAllContents } from '../remotes/oldVersions.js';
import type { Context } from '../workspace/context.js';
import type { RepositoryLocation } from '../workspace/location.js';
import { createDiskPorts } from '../workspace/repository.js';
import type { AnchorFolder } from './anchorFolder.js';
import { WorkspacePool, type AcquiredWorkspace, type PooledWorkspace } from './workspacePool.js';
import { openCheckedReplica, openReplica } from '../../repo/openReplica.js';
import type { RoomPort } from '../../core/model/room.js';

/** The most workspaces that stay open while nothing uses them. */
const IDLE_OPEN_MAX = 32;

export type HostedWorkspace = AcquiredWorkspace<PooledWorkspace>;

export class HostedWorkspacePool {
  readonly pool: WorkspacePool<PooledWorkspace>;

  constructor(
    context: Context,
    readonly folder: AnchorFolder,
    onError: (error: unknown) => void,
    /** Called when a workspace has a purge to carry out. */
    onPurge: (workspace: WorkspaceId) => void = () => undefined,
    /** Called when a workspace has met damage, or has healed. */
    onDamage: (workspace: WorkspaceId) => void = () => undefined,
    roomOf?: (workspace: WorkspaceId) => RoomPort,
  ) {
    // Idle workspaces are closed and opened all the time, so only the first opening checks the index.
    const checked = new Set<WorkspaceId>();
    const open = async (location: RepositoryLocation): Promise<PooledWorkspace> => {
      const workspace = folder.workspaceAt(location);
      const opener = checked.has(workspace) ? openReplica : openCheckedReplica;
      const opened = await openHosted(context, location, roomOf?.(workspace), opener);
      checked.add(workspace);
      const { shared } = opened;
      const look = (): void =>
        void (hasUnfinishedPurges(shared.replica) && onPurge(shared.replica.ws));
      const stop = shared.listen(look);
      look();
      shared.replica.knownDamage.listen(() => onDamage(shared.replica.ws));
      // A purge waits while commits are damaged.
      shared.replica.knownDamage.listen(look);
      if (shared.replica.knownDamage.isAny) onDamage(shared.replica.ws);
      const stopCompressing = compressWhenIdle(shared, onError);
      const stopExpiry = expireCaches(shared, onError);
      const close = async (): Promise<void> => {
        stop();
        await Promise.all([stopCompressing(), stopExpiry()]);
        await opened.close();
      };
      return { shared, close };
    };
    this.pool = new WorkspacePool({ open, idleMax: IDLE_OPEN_MAX, onError });
  }

  /** Null if the workspace isn't hosted here. Throws if it can't be opened. */
  async acquire(workspace: WorkspaceId): Promise<HostedWorkspace | null> {
    if (!this.folder.isHosted(workspace)) return null;
    const hosted = await this.pool.acquire(this.folder.locate(workspace));
    try {
      // `wn anchor allow` may have renewed the anchor's right, from another process.
      await hosted.shared.replica.author.reloadJoining();
      await hosted.shared.settle();
      return hosted;
    } catch (error) {
      hosted.release();
      throw error;
    }
  }

  /** Runs `work` with the workspace open. Does nothing if the workspace isn't hosted here. */
  async use(workspace: WorkspaceId, work: (shared: SharedReplica) => Promise<void>): Promise<void> {
    const hosted = await this.acquire(workspace);
    if (hosted !== null) await work(hosted.shared).finally(hosted.release);
  }

  /** Any workspace that is open already. Null if there is none. */
  async acquireAny(): Promise<HostedWorkspace | null> {
    const [oldest] = this.pool.locations;
    return oldest === undefined ? null : this.acquire(this.folder.workspaceAt(oldest));
  }
}

async function openHosted(
  context: Context,
  location: RepositoryLocation,
  room: RoomPort | undefined,
  open: typeof openReplica,
): Promise<PooledWorkspace> {
  const ports = Object.assign(
    createDiskPorts(context, location),
    { heals: true },
    room && { room },
  );
  await checkRepositoryFormat(ports.storage);
  const hasNotes = entriesReached(ports, { successions: [] }) >= 0;
  if (!hasNotes) await giveUpSeatIfRolledBack(ports);
  const replica = await open(ports, context.lockTimeoutMs);
  // Earlier versions let commands drop old versions here, although other copies rely on them.
  await keepAllContents(replica).catch(rethrowIfBug);
  const shared = new SharedReplica(replica, context.clock);
  return { shared, close: () => shared.write(() => replica.close()) };
}
