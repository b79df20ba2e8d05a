/** What the jobs of one worker share. */
import type { sharedConsensusClient } from '../../app/live/liveGroup.js';
import type { LiveWorkspace } from '../../app/live/liveWorkspace.js';
import type { Context } from '../../app/workspace/context.js';
import type { GuardedCommand } from '../../app/workspace/guardedCommand.js';
import type { Repository } from '../../app/workspace/repository.js';
import type { LeaseRenewer } from './leaseRenewer.js';
import type { CommandLeftovers } from './leftovers.js';
import type { Sandbox } from './sandbox.js';
import type { StateFiles } from './stateFiles.js';

export interface WorkerContext {
  readonly context: Context;
  readonly repository: Repository;
  readonly live: LiveWorkspace;
  readonly group: ReturnType<typeof sharedConsensusClient>;
  /** Starts a job's command in `folder` or else the workspace's root, and in the sandbox if there is one. */
  readonly startCommand: (
    words: readonly string[],
    env: Readonly<Record<string, string>>,
    onOutput: (bytes: Uint8Array) => void,
    folder?: string,
  ) => GuardedCommand;
  /** The values of the worker's secret variables, which no log or record may have. */
  readonly secretValues: readonly string[];
  /** For each file that a job names. */
  readonly readFile: Sandbox['readFile'];
  /**
   * Call this before reading jobs or claims from the replica, which may lack them until then. It does
   * nothing if the last catch-up began within `maxAgeMs`.
   */
  readonly catchUp: (maxAgeMs?: number) => Promise<void>;
  readonly leases: LeaseRenewer;
  readonly leftovers: CommandLeftovers;
  readonly stateFiles: StateFiles;
}
