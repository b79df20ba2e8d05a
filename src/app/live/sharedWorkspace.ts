/**
 * The parts that a worker's jobs, its exchange with remotes and its questions to the group share.
 * All use one replica in turns, and never wait for a remote machine within a turn.
 */
import { SharedReplica } from '../../sync/shared.js';
import type { PooledConnection } from '../group/pooledConnection.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { WorkerClient } from '../group/workerClient.js';

/** Changes a job's command into one that runs it with fewer rights. */
export type Confine = (command: readonly string[]) => readonly string[];

export interface WorkplaceOptions {
  readonly confine?: Confine | undefined;
  /** Set if others in this process use the replica, too. */
  readonly shared?: SharedReplica | undefined;
  /** Keeps the connection to a voter. The caller closes it. */
  readonly kept?: PooledConnection;
}

export class SharedWorkspace {
  readonly group: WorkerClient;
  /** Words to run a job's command with. */
  readonly confine: Confine;
  readonly shared: SharedReplica;

  constructor(
    readonly context: Context,
    readonly repository: Repository,
    { confine, shared, kept }: WorkplaceOptions = {},
  ) {
    this.confine = confine ?? ((command) => command);
    this.shared = shared ?? new SharedReplica(repository.replica, context.clock);
    this.group = new WorkerClient(context, repository, {
      write: (work) => this.commit(work),
      pool: kept,
    });
  }

  /** Changes the replica or updates the files on disk, in a turn of its own. */
  write<T>(work: () => Promise<T>): Promise<T> {
    return this.shared.write(work);
  }

  /** Like `write`, then announces the new commits to connected remotes. */
  async commit<T>(work: () => Promise<T>): Promise<T> {
    const done = await this.write(work);
    this.shared.announce();
    return done;
  }
}
