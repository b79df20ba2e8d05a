/** What an anchor needs of `src/jobs`. The command passes it in, because `src/app` knows no jobs. */
import type { Decider } from '../../consensus/driver/decider.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { SecureChannel } from '../../core/ports.js';
import type { JobGauges } from '../../node/net/metrics.js';
import type { SyncStore } from '../../sync/session/store.js';
import type { SharedReplica } from '../../sync/shared.js';
import type { Voter } from '../group/voter.js';

/** A workspace in which the anchor votes. It is the same object for as long as the voter runs. */
export interface VotingWorkspace {
  readonly shared: SharedReplica;
  readonly voter: Voter;
  /** Receives the errors of work that no caller waits for. */
  readonly onError: (error: unknown) => void;
}

/** The connection of an admitted worker. All its parts apply the device's rate limits. */
export interface WorkerCall {
  readonly device: DeviceId;
  readonly channel: SecureChannel;
  readonly decider: Decider;
  readonly ingest: SyncStore['ingest'];
  /** False once the device's right has ended. */
  readonly mayAsk: () => Promise<boolean>;
}

export interface AnchorJobService {
  gauges(workspace: VotingWorkspace): Promise<JobGauges>;
  /** Resolves when the connection has ended, or at once if this anchor doesn't lead. */
  serveWorker(workspace: VotingWorkspace, call: WorkerCall): Promise<void>;
}
