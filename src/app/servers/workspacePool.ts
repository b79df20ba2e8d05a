/**
 * The workspaces that a server has open. All users of a workspace share one open replica, because a
 * process can't open an index twice. Checks no rights.
 */
import type { SharedReplica } from '../../sync/shared.js';
import type { RepositoryLocation } from '../workspace/location.js';

export interface PooledWorkspace {
  readonly shared: SharedReplica;
  close(): Promise<void>;
}

/**
 * A workspace that stays open at least until `release` is called. Calling `release` again does
 * nothing.
 */
export type AcquiredWorkspace<Workspace> = Omit<Workspace, 'close'> & {
  readonly release: () => void;
};

export interface PoolOptions<Workspace> {
  readonly open: (location: RepositoryLocation) => Promise<Workspace>;
  /** How many workspaces stay open without users. */
  readonly idleMax: number;
  /** Receives the errors of closing, which happens after the last user has left. */
  readonly onError: (error: unknown) => void;
}

interface Slot<Workspace> {
  readonly location: RepositoryLocation;
  readonly workspace: Promise<Workspace>;
  users: number;
  onUnused?: () => void;
}

export class WorkspacePool<Workspace extends PooledWorkspace> {
  /** The open workspaces by data folder, least recently used first. */
  private readonly slots = new Map<string, Slot<Workspace>>();
  /**
   * The workspaces that are closing, by data folder. `acquire` waits for one before it reopens it.
   */
  private readonly closing = new Map<string, Promise<void>>();

  constructor(private readonly options: PoolOptions<Workspace>) {}

  get size(): number {
    return this.slots.size;
  }

  /** The one that was used longest ago comes first. */
  get locations(): readonly RepositoryLocation[] {
    return [...this.slots.values()].map(({ location }) => location);
  }

  /** Opens the workspace unless it is open. Throws if that fails. */
  async acquire(location: RepositoryLocation): Promise<AcquiredWorkspace<Workspace>> {
    const key = location.data;
    const slot = this.slots.get(key) ?? { location, workspace: this.open(location), users: 0 };
    slot.users += 1;
    this.slots.delete(key);
    this.slots.set(key, slot);
    const workspace = await slot.workspace.catch((error: unknown) => {
      // Forgets the failed attempt, so that the next `acquire` opens the workspace again.
      if (this.slots.get(key) === slot) this.slots.delete(key);
      throw error;
    });
    let isReleased = false;
    const release = (): void => {
      if (isReleased) return;
      isReleased = true;
      slot.users -= 1;
      if (slot.users === 0) slot.onUnused?.();
      this.closeIdle(this.options.idleMax);
    };
    return { ...workspace, release };
  }

  /** Closes the workspaces without users, except for the `keep` most recently used ones. */
  closeIdle(keep: number): void {
    const idle = [...this.slots.values()].filter(({ users }) => users === 0);
    for (const slot of idle.slice(0, Math.max(0, idle.length - keep))) this.close(slot);
  }

  /** Closes a workspace as soon as its last user has left. `acquire` no longer returns that one. */
  async evict({ data: key }: RepositoryLocation): Promise<void> {
    const slot = this.slots.get(key);
    this.slots.delete(key);
    if (slot !== undefined && slot.users > 0)
      await new Promise<void>((resolve) => (slot.onUnused = resolve));
    if (slot !== undefined) this.close(slot);
    await this.closing.get(key);
  }

  /** Also closes workspaces that are in use. */
  async closeAll(): Promise<void> {
    for (const slot of [...this.slots.values()]) this.close(slot);
    await this.closed();
  }

  /** Waits for the workspaces that are closing now. */
  async closed(): Promise<void> {
    await Promise.all(this.closing.values());
  }

  private async open(location: RepositoryLocation): Promise<Workspace> {
    await this.closing.get(location.data);
    return this.options.open(location);
  }

  private close(slot: Slot<Workspace>): void {
    const key = slot.location.data;
    if (this.slots.get(key) === slot) this.slots.delete(key);
    const closing = slot.workspace
      // If opening failed, `acquire` has thrown the error.
      .then(
        (opened) => opened.close(),
        () => undefined,
      )
      .catch(this.options.onError)
      .finally(() => {
        if (this.closing.get(key) === closing) this.closing.delete(key);
      });
    this.closing.set(key, closing);
  }
}
