/**
 * Reads an anchor's workspaces again, a slice each hour, and logs what is damaged and what has healed.
 * The sessions with devices and other anchors do the healing.
 */
import { BackgroundTask } from '../../core/backgroundTask.js';
import { hasCode, rethrowIfBug } from '../../core/errors.js';
import { showId, type WorkspaceId } from '../../core/model/ids.js';
import { metricLabel, type DamageGauges } from '../../node/net/metrics.js';
import { readScrubState, SCRUB_INTERVAL_MS, UpkeepBudget } from '../../repo/upkeep/api.js';
import type { SharedReplica } from '../../sync/shared.js';
import { damageOfCopy, healedText } from '../results/damage.js';
import type { Context } from '../workspace/context.js';
import { checkForDamage, DAMAGE_LOOK_MS, logHealing } from '../workspace/healing.js';
import type { HostedWorkspacePool } from './anchorWorkspaces.js';
import type { ServerLog } from './log.js';

const NEXT = 'the next sync with a device or an anchor that has the data heals it';

export class AnchorDamageWatch {
  private readonly task: BackgroundTask;
  private readonly stopping = new AbortController();
  private readonly changed = new Set<WorkspaceId>();
  private readonly found = new Map<WorkspaceId, DamageGauges & { readonly why: string }>();
  private scrubAtMs = 0;

  constructor(
    private readonly context: Context,
    private readonly workspaces: HostedWorkspacePool,
    private readonly log: ServerLog,
    onError: (error: unknown) => void,
  ) {
    this.task = new BackgroundTask(
      context.clock,
      () => this.checkDue(),
      (error) => {
        onError(error);
        this.task.schedule(SCRUB_INTERVAL_MS);
      },
    );
  }

  get isDamaged(): boolean {
    return this.gauges().some(({ isDamaged }) => isDamaged);
  }

  gauges(): readonly DamageGauges[] {
    return [...this.found.values()];
  }

  start(): void {
    this.task.schedule();
  }

  /** Call this when a reader has met damage in a workspace, or something has healed. */
  look(workspace: WorkspaceId): void {
    this.changed.add(workspace);
    this.task.schedule(DAMAGE_LOOK_MS);
  }

  stop(): Promise<void> {
    this.stopping.abort();
    return this.task.stop();
  }

  /** Returns the time until the next slice. */
  private async checkDue(): Promise<number> {
    const { clock } = this.context;
    const reads = clock.monotonicMs() >= this.scrubAtMs;
    const hosted = reads ? this.workspaces.folder.hosted() : [];
    for (const workspace of new Set([...this.changed, ...hosted])) {
      if (this.stopping.signal.aborted) break;
      this.changed.delete(workspace);
      const failure = await this.workspaces
        .use(workspace, (shared) => this.check(workspace, shared, reads))
        .catch(rethrowIfBug);
      // Sessions report why a workspace can't be opened. If damage is the reason, it counts here, too.
      if (hasCode(failure, 'damage'))
        this.note(workspace, failure.message, { healings: 0, readAtMs: null });
    }
    for (const workspace of this.found.keys())
      if (!this.workspaces.folder.isHosted(workspace)) this.found.delete(workspace);
    if (reads) this.scrubAtMs = clock.monotonicMs() + SCRUB_INTERVAL_MS;
    return this.scrubAtMs - clock.monotonicMs();
  }

  private async check(
    workspace: WorkspaceId,
    shared: SharedReplica,
    reads: boolean,
  ): Promise<void> {
    const { replica } = shared;
    const { signal } = this.stopping;
    await checkForDamage(shared, reads ? { budget: new UpkeepBudget('server'), signal } : {});
    await logHealing(shared, (healed) =>
      this.log.info('healed', { workspace: showId(workspace), why: healedText(healed) }),
    );
    const damage = await shared.read(() => damageOfCopy(replica));
    this.note(workspace, damage.map(({ message }) => message).join('; '), {
      healings: replica.knownDamage.state.healings?.count ?? 0,
      readAtMs: readScrubState(replica.ports.storage)?.passMs ?? null,
    });
  }

  private note(
    workspace: WorkspaceId,
    why: string,
    counts: Pick<DamageGauges, 'healings' | 'readAtMs'>,
  ): void {
    const id = showId(workspace);
    if (why !== '' && why !== this.found.get(workspace)?.why)
      this.log.error('damaged', { workspace: id, why, next: NEXT });
    this.found.set(workspace, {
      workspace: metricLabel(id),
      isDamaged: why !== '',
      why,
      ...counts,
    });
  }
}
