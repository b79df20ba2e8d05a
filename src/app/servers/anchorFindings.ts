/** The findings of an anchor's workspaces, for its metrics. */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { showId, type WorkspaceId } from '../../core/model/ids.js';
import type { Clock } from '../../core/ports.js';
import { metricLabel, type FindingCounts } from '../../node/net/metrics.js';
import type { Replica } from '../../repo/replica.js';
import { failedServers } from '../delivery/failedServers.js';
import { silentServers } from '../delivery/silentServers.js';
import type { FindingKind } from '../findings/finding.js';
import { historyFindings, readHistoryStatus } from '../findings/historyFindings.js';
import { anchorTicketFindings, runnerTicketFindings } from '../findings/ticketFindings.js';
import { lacksMajorityWithout } from '../group/membership.js';
import { membersOf } from '../../consensus/strong/configuration.js';
import { openLedger } from '../workspace/ledger.js';
import type { HostedWorkspacePool } from './anchorWorkspaces.js';
import type { AnchorVoters } from './voters.js';

/** These kinds have a series also while all is well, so that an alert can tell 0 from no data. */
export const ALERT_KINDS = [
  'cannot_vote',
  'no_majority',
  'forked_decisions',
  'void_decisions',
  'draws_stopped',
  'ticket_expired',
  'unwritten_elsewhere',
  'server_silent',
] as const satisfies readonly FindingKind[];

/** A host may have thousands of workspaces, so a scrape opens only this many of the closed ones. */
const OPENED_PER_SCRAPE = 8;
/** The findings of a closed workspace are reused for this long. */
const REUSE_MS = 60_000;

export class AnchorFindings {
  private readonly known = new Map<WorkspaceId, { kinds: readonly FindingKind[]; atMs: number }>();

  constructor(
    private readonly clock: Clock,
    private readonly workspaces: HostedWorkspacePool,
    private readonly voters: AnchorVoters,
  ) {}

  /** Workspaces with findings come first, because the metrics show only the first ones. */
  async gauges(): Promise<ReadonlyMap<string, FindingCounts>> {
    const hosted = this.workspaces.folder.hosted();
    for (const workspace of this.due(hosted))
      this.known.set(workspace, {
        kinds: await this.look(workspace),
        atMs: this.clock.monotonicMs(),
      });
    const all = hosted.map((workspace) => ({
      label: metricLabel(showId(workspace)),
      kinds: this.known.get(workspace)?.kinds ?? [],
    }));
    if (all.length === 0) all.push({ label: '', kinds: [] });
    const alerts = ({ kinds }: (typeof all)[number]): number =>
      ALERT_KINDS.filter((kind) => kinds.includes(kind)).length;
    all.sort((a, b) => alerts(b) - alerts(a) || b.kinds.length - a.kinds.length);
    return new Map(all.map(({ label, kinds }) => [label, countKinds(kinds)]));
  }

  /** The open workspaces, and the closed ones that were looked at longest ago. */
  private due(hosted: readonly WorkspaceId[]): readonly WorkspaceId[] {
    const { pool, folder } = this.workspaces;
    const open = new Set(pool.locations.map((location) => folder.workspaceAt(location)));
    const nowMs = this.clock.monotonicMs();
    const ageMs = (workspace: WorkspaceId): number =>
      nowMs - (this.known.get(workspace)?.atMs ?? -Number.MAX_SAFE_INTEGER);
    const closed = hosted
      .filter((workspace) => !open.has(workspace) && ageMs(workspace) >= REUSE_MS)
      .sort((a, b) => ageMs(b) - ageMs(a));
    return [...open, ...closed.slice(0, OPENED_PER_SCRAPE)];
  }

  private async look(workspace: WorkspaceId): Promise<readonly FindingKind[]> {
    const hosted = await this.workspaces.acquire(workspace).catch(rethrowIfBug);
    // The log has the error of a workspace that can't be read.
    const unread = this.voters.hasStopped(workspace) ? (['cannot_vote'] as const) : [];
    if (hosted === null || hosted instanceof WnError) return unread;
    const { shared, release } = hosted;
    const read = async (): Promise<readonly FindingKind[]> =>
      await shared.read(() => this.kindsIn(shared.replica));
    const kinds = await read().catch(rethrowIfBug).finally(release);
    return kinds instanceof WnError ? unread : kinds;
  }

  private async kindsIn(replica: Replica): Promise<readonly FindingKind[]> {
    const found = [
      ...historyFindings(replica, await readHistoryStatus(replica)),
      ...anchorTicketFindings(replica, replica.device, 'this anchor'),
      ...(await runnerTicketFindings(replica)),
    ];
    const ofServers = [
      ...(await failedServers(replica)).map(() => 'unwritten_elsewhere' as const),
      ...(await silentServers(replica, replica.ports.clock.wallMs())).map(
        () => 'server_silent' as const,
      ),
    ];
    return [...(await this.voteKinds(replica)), ...found.map(({ kind }) => kind), ...ofServers];
  }

  /** An anchor that doesn't vote can't tell whether the others have a majority without it. */
  private async voteKinds(replica: Replica): Promise<readonly FindingKind[]> {
    const voter = this.voters.votingIn(replica.ws)?.voter;
    if (voter?.canVote === true)
      return voter.leader === null && voter.isInGroup ? ['no_majority'] : [];
    if (replica.strong.index === 0 && voter === undefined) return [];
    const { configuration } = (await openLedger(replica)).state;
    const own = membersOf(configuration).filter(({ device }) => device === replica.device);
    if (own.length === 0) return voter === undefined ? [] : ['cannot_vote'];
    return lacksMajorityWithout(configuration, own)
      ? ['cannot_vote', 'no_majority']
      : ['cannot_vote'];
  }
}

function countKinds(kinds: readonly FindingKind[]): FindingCounts {
  const counts: Record<string, number> = Object.fromEntries(ALERT_KINDS.map((kind) => [kind, 0]));
  for (const kind of kinds) counts[kind] = (counts[kind] ?? 0) + 1;
  return counts;
}
