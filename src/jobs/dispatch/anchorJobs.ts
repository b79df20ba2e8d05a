/** What an anchor does for jobs, in each workspace in which it votes. */
import type { JobGauges } from '../../node/net/metrics.js';
import type {
  AnchorJobService,
  VotingWorkspace,
  WorkerCall,
} from '../../app/servers/jobService.js';
import { Dispatcher } from './dispatcher.js';
import { WorkerSession } from './workerSession.js';

export class AnchorJobs implements AnchorJobService {
  private readonly dispatchers = new WeakMap<VotingWorkspace, Dispatcher>();

  gauges(workspace: VotingWorkspace): Promise<JobGauges> {
    return this.dispatcherOf(workspace).gauges();
  }

  async serveWorker(workspace: VotingWorkspace, call: WorkerCall): Promise<void> {
    if (!workspace.voter.isLeading) return;
    await new WorkerSession(workspace, this.dispatcherOf(workspace), call).run();
  }

  private dispatcherOf(workspace: VotingWorkspace): Dispatcher {
    return this.dispatchers.getOrInsertComputed(workspace, () => new Dispatcher(workspace));
  }
}
