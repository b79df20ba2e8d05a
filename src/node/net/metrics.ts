/**
 * An anchor's metrics for Prometheus. No label names a caller or an address: their number has no
 * bound, and readers of metrics need not know them. Groups are told apart by the beginning of their
 * workspace's id, up to a bound, and other anchors by the beginning of their key.
 */
import type { Counter, Gauge, Registry } from '@prometheus-io/client';

/** Consensus groups with a label of their own in the metrics. */
const ANCHOR_GROUP_LABELS_MAX = 64;
/** Queues of one workspace in the metrics. Members choose their names, so there can be any number. */
const QUEUE_LABELS_MAX = 256;

const LABEL_CHARS = 12;

/** The beginning of an id, which tells it from the anchor's others but can't be used as an address. */
export function metricLabel(id: string): string {
  return id.slice(0, LABEL_CHARS);
}

export interface AnchorGauges {
  readonly connections: () => number;
  readonly following: () => number;
  readonly workspaces: () => number;
  readonly groups: () => readonly GroupGauges[];
  readonly replication: () => Promise<readonly ReplicationGauges[]>;
  readonly damage: () => readonly DamageGauges[];
  readonly space: () => SpaceGauges;
  /** By the label of their workspace. */
  readonly jobs: () => Promise<ReadonlyMap<string, JobGauges>>;
  /** By the label of their workspace. */
  readonly findings: () => Promise<ReadonlyMap<string, FindingCounts>>;
}

/** The number of findings of each kind. */
export type FindingCounts = Readonly<Record<string, number>>;

/** A workspace that other anchors have, too. */
export interface ReplicationGauges {
  readonly workspace: string;
  readonly missingChunks: number;
  readonly peers: readonly {
    readonly peer: string;
    readonly lagCommits: number;
    readonly msSinceSync: number;
  }[];
}

export interface SpaceGauges {
  readonly freeBytes: number;
  readonly reserveBytes: number;
  readonly workspaces: readonly {
    readonly workspace: string;
    readonly bytes: number;
    readonly quotaBytes: number | null;
  }[];
}

export interface DamageGauges {
  readonly workspace: string;
  readonly isDamaged: boolean;
  readonly healings: number;
  /** When the slow reading last ended a pass over all data. */
  readonly readAtMs: number | null;
}

export interface JobGauges {
  readonly queues: readonly QueueGauges[];
  /** Not by queue: Prometheus would miss the first loss in a queue whose series begins with it. */
  readonly lostWorkers: number;
}

export interface QueueGauges {
  readonly queue: string;
  /** Jobs that a worker could take now, and the time for which the oldest of them has been due. */
  readonly due: number;
  readonly oldestDueMs: number;
  readonly running: number;
}

/** A group in which the anchor votes. */
export interface GroupGauges {
  readonly workspace: string;
  readonly term: number;
  readonly commit: number;
  /** Whether this anchor leads, and whether any leader is known. */
  readonly leads: boolean;
  readonly led: boolean;
}

export interface AnchorMetrics {
  /** `end` is `ok` or the code of an error. */
  readonly session: (end: string) => void;
  readonly refused: (reason: string) => void;
  readonly moved: (way: 'in' | 'out', commits: number) => void;
  readonly bytes: (count: number) => void;
  /** Records that the group decided a request `ms` after its arrival. */
  readonly decided: (workspace: string, ms: number) => void;
  /** A batch of a group was made durable within `ms`. */
  readonly synced: (workspace: string, ms: number) => void;
  /** In the text format 0.0.4. */
  readonly text: RenderMetrics;
}

export type RenderMetrics = () => Promise<{ readonly type: string; readonly body: string }>;

/** Creates a Prometheus registry with the default process metrics, and helpers to add more. */
export async function createMetricsRegistry() {
  const prometheus = (await import('@prometheus-io/client')).default;
  const registry = new prometheus.Registry();
  prometheus.collectDefaultMetrics({ register: registry });
  const registers: Registry[] = [registry];
  const gauge = (name: string, help: string, read: () => number): void => {
    new prometheus.Gauge({
      name,
      help,
      registers,
      collect() {
        this.set(read());
      },
    });
  };
  /** Creates a histogram in seconds, and returns a function that records a duration in ms. */
  const timer = (name: string, help: string, buckets: number[], ...labelNames: string[]) => {
    const histogram = new prometheus.Histogram({ name, help, registers, buckets, labelNames });
    return (ms: number, labels: Readonly<Record<string, string>> = {}): void =>
      histogram.observe(labels, ms / 1_000);
  };
  // The library writes `Nan` instead of `NaN`, and only some parsers take both.
  const text: RenderMetrics = async () => ({
    type: registry.contentType,
    body: (await registry.metrics()).replace(/ Nan$/gm, ' NaN'),
  });
  return { prometheus, registers, gauge, timer, text };
}

export async function createAnchorMetrics(gauges: AnchorGauges): Promise<AnchorMetrics> {
  const { prometheus, registers, gauge, timer, text } = await createMetricsRegistry();
  gauge('wn_anchor_connections', 'Connections with a proven device.', gauges.connections);
  gauge('wn_anchor_following', 'Sessions that stay connected.', gauges.following);
  gauge('wn_anchor_workspaces_open', 'Workspaces that are open.', gauges.workspaces);
  const setWorkspaceGauges = createWorkspaceGauges(prometheus, registers, gauges);
  const known = new Set<string>();
  const timed = (name: string, help: string): AnchorMetrics['decided'] => {
    const buckets = [0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5];
    const note = timer(name, help, buckets, 'workspace');
    return (workspace, ms) => {
      if (known.size < ANCHOR_GROUP_LABELS_MAX) known.add(workspace);
      if (known.has(workspace)) note(ms, { workspace });
    };
  };
  const counter = (name: string, help: string, ...labelNames: string[]): Counter<string> =>
    new prometheus.Counter({ name, help, labelNames, registers });
  const sessions = counter('wn_anchor_sessions_total', 'Ended sessions, by result.', 'end');
  const refused = counter('wn_anchor_refused_total', 'Refused callers, by reason.', 'reason');
  const commits = counter('wn_anchor_commits_total', 'Commits received and sent.', 'way');
  const bytes = counter('wn_anchor_received_bytes_total', 'Bytes of frames from clients.');
  return {
    session: (end) => sessions.inc({ end }),
    refused: (reason) => refused.inc({ reason }),
    moved: (way, count) => commits.inc({ way }, count),
    bytes: (count) => bytes.inc(count),
    decided: timed('wn_group_commit_seconds', 'Time from a request to its certified outcome.'),
    synced: timed('wn_group_sync_seconds', 'Time to write a batch of the group to disk.'),
    async text() {
      await setWorkspaceGauges();
      return text();
    },
  };
}

/** Creates the gauges that have a value for each workspace. Returns the function that sets them. */
function createWorkspaceGauges(
  prometheus: Pick<typeof import('@prometheus-io/client'), 'Counter' | 'Gauge'>,
  registers: Registry[],
  gauges: AnchorGauges,
): () => Promise<void> {
  const all: Gauge<string>[] = [];
  const gauge = (name: string, help: string, ...labels: string[]): Gauge<string> => {
    const labelNames = ['workspace', ...labels];
    const created = new prometheus.Gauge({ name, help, registers, labelNames });
    all.push(created);
    return created;
  };
  const term = gauge('wn_group_term', 'Term of the group, which grows with each election.');
  const commit = gauge('wn_group_commit_index', 'Last certified entry on this anchor.');
  const leads = gauge('wn_group_leads', 'Whether this anchor leads the group.');
  const led = gauge('wn_group_has_leader', 'Whether this anchor knows the group’s leader.');
  const setJobMetrics = createJobMetrics(prometheus, registers);
  const chunks = gauge('wn_anchor_missing_chunks', 'Chunks that this anchor lacks.');
  const lag = gauge(
    'wn_anchor_peer_lag_commits',
    'Commits that another anchor hasn’t confirmed.',
    'peer',
  );
  const age = gauge('wn_anchor_peer_sync_age_seconds', 'Time since the last sync with it.', 'peer');
  const found = gauge(
    'wn_anchor_findings',
    'What keeps commits or decisions from counting in a workspace, by kind.',
    'kind',
  );
  const damaged = gauge('wn_anchor_damaged', 'Whether stored data is damaged, and not healed yet.');
  const healed = gauge('wn_anchor_healings', 'How often this anchor’s copy has healed damage.');
  const read = gauge('wn_anchor_scrub_timestamp_seconds', 'End of the last reading of all data.');
  const size = gauge('wn_anchor_workspace_bytes', 'Space that a workspace takes.');
  const quota = gauge('wn_anchor_workspace_quota_bytes', 'Space that a workspace may take.');
  const ofDisk = (name: string, help: string): Gauge =>
    new prometheus.Gauge({ name, help, registers });
  const free = ofDisk('wn_anchor_disk_free_bytes', 'Free space on the anchor’s disk.');
  const reserve = ofDisk('wn_anchor_disk_reserve_bytes', 'Free space at which large files stop.');

  return async () => {
    const jobs = await gauges.jobs();
    const replication = await gauges.replication();
    const findings = await gauges.findings();
    const damage = gauges.damage().toSorted((a, b) => Number(b.isDamaged) - Number(a.isDamaged));
    const space = gauges.space();
    for (const each of all) each.reset();
    free.set(space.freeBytes);
    reserve.set(space.reserveBytes);
    const largestFirst = space.workspaces.toSorted((a, b) => b.bytes - a.bytes);
    for (const { workspace, bytes, quotaBytes } of shown(largestFirst)) {
      size.set({ workspace }, bytes);
      if (quotaBytes !== null) quota.set({ workspace }, quotaBytes);
    }
    for (const { workspace, ...group } of shown(gauges.groups())) {
      term.set({ workspace }, group.term);
      commit.set({ workspace }, group.commit);
      leads.set({ workspace }, Number(group.leads));
      led.set({ workspace }, Number(group.led));
    }
    setJobMetrics(jobs);
    for (const { workspace, missingChunks, peers } of shown(replication)) {
      chunks.set({ workspace }, missingChunks);
      for (const { peer, lagCommits, msSinceSync } of peers) {
        lag.set({ workspace, peer }, lagCommits);
        age.set({ workspace, peer }, msSinceSync / 1_000);
      }
    }
    for (const [workspace, counts] of shown(findings))
      for (const [kind, count] of Object.entries(counts)) found.set({ workspace, kind }, count);
    for (const { workspace, isDamaged, healings, readAtMs } of shown(damage)) {
      damaged.set({ workspace }, Number(isDamaged));
      healed.set({ workspace }, healings);
      if (readAtMs !== null) read.set({ workspace }, readAtMs / 1_000);
    }
  };
}

/** Creates the metrics of jobs. Returns the function that sets them. */
function createJobMetrics(
  prometheus: Pick<typeof import('@prometheus-io/client'), 'Counter' | 'Gauge'>,
  registers: Registry[],
): (jobs: ReadonlyMap<string, JobGauges>) => void {
  const gauge = (name: string, help: string): Gauge<'workspace' | 'queue'> =>
    new prometheus.Gauge({ name, help, registers, labelNames: ['workspace', 'queue'] });
  const due = gauge('wn_jobs_due', 'Jobs that a worker could take now.');
  const oldest = gauge('wn_jobs_oldest_due_seconds', 'Time for which the oldest of them is due.');
  const running = gauge('wn_jobs_running', 'Jobs that a worker holds.');
  const lost = new prometheus.Counter({
    name: 'wn_jobs_lost_workers_total',
    help: 'Claims on jobs that ended without a result.',
    registers,
    labelNames: ['workspace'],
  });
  return (jobs) => {
    for (const each of [due, oldest, running, lost]) each.reset();
    for (const [workspace, { queues, lostWorkers }] of shown(jobs)) {
      lost.inc({ workspace }, lostWorkers);
      for (const { queue, ...counts } of queues.slice(0, QUEUE_LABELS_MAX)) {
        due.set({ workspace, queue }, counts.due);
        oldest.set({ workspace, queue }, counts.oldestDueMs / 1_000);
        running.set({ workspace, queue }, counts.running);
      }
    }
  };
}

function shown<T>(workspaces: Iterable<T>): readonly T[] {
  return [...workspaces].slice(0, ANCHOR_GROUP_LABELS_MAX);
}
