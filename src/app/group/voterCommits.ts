/**
 * Keeps the commits that requests rest on as safe as the entries. Raft carries only entries, so
 * voters exchange the commits by sync sessions. A voter proposes a request only once a majority has
 * its commits. Any later majority then includes a voter that can pass them on.
 */
import { STRONG_SILENCE_TIMEOUT_MS } from '../../consensus/limits.js';
import { mergeBases, type Basis } from '../../consensus/strong/basis.js';
import { isMajority } from '../../consensus/strong/configuration.js';
import type { Configuration, Member, MemberId } from '../../consensus/strong/types.js';
import { sleep } from '../../core/retry.js';
import { includesAll, missingCommits } from '../../repo/history/api.js';
import { frontierOfLogHeads } from '../../repo/runs.js';
import type { SyncReport } from '../../sync/driver.js';
import type { SharedReplica } from '../../sync/shared.js';
import type { Context } from '../workspace/context.js';
import { openLedger } from '../workspace/ledger.js';
import { syncWithMember } from './callMember.js';
import type { PeerRoom } from '../../sync/session/roomNotices.js';
import { NO_ROOM_SAMPLES_MAX } from '../../sync/session/frames.js';

const CONFIRM_PAUSE_MS = 100;
export const NO_MAJORITY_TEXT = 'no majority of the anchors has the commit yet';

/** The sessions with one other voter. They run one at a time. */
interface Peer {
  /** The commits that it had after the last session. */
  holds: Basis;
  /** What it said about chunks in that session. */
  chunks?: { readonly peerAwaitsChunks: true | undefined; readonly peerRoom: PeerRoom | undefined };
  running: Promise<unknown>;
  /** The next session, which all callers share until it starts. Resolves true if it succeeded. */
  next: Promise<boolean> | null;
}

export class VoterCommits {
  private readonly peers = new Map<MemberId, Peer>();
  private readonly stopping = new AbortController();
  /** Commits that a majority lacked, too. Asking for them again would be in vain. */
  private lost: Basis = new Map();

  constructor(
    private readonly context: Context,
    private readonly shared: SharedReplica,
    /** Receives the report of each successful session. */
    private readonly onSession?: (report: SyncReport) => void,
  ) {}

  /** Sends commits to all voters. Resolves true as soon as a majority has them. */
  async spread(configuration: Configuration, commits: Basis, timeoutMs: number): Promise<boolean> {
    if (commits.size === 0) return true;
    const lacking = this.othersIn(configuration).filter(({ id }) => !this.holds(id, commits));
    const isEnough = (): boolean => this.isAtMajority(configuration, commits);
    return this.syncUntil(configuration, lacking, isEnough, timeoutMs);
  }

  /**
   * Like `spread`, for commits that no entry will name. A voter may answer and yet hold a commit back,
   * so this goes on until a majority has said that it has them.
   */
  async confirm(configuration: Configuration, commits: Basis, timeoutMs: number): Promise<boolean> {
    const { clock } = this.context;
    const untilMs = clock.monotonicMs() + timeoutMs;
    while (await this.spread(configuration, commits, untilMs - clock.monotonicMs())) {
      if (this.isAtMajority(configuration, commits)) return true;
      if (clock.monotonicMs() + CONFIRM_PAUSE_MS >= untilMs) break;
      await sleep(clock, CONFIRM_PAUSE_MS, this.stopping.signal);
    }
    return false;
  }

  /**
   * Like `confirm`, for chunks that are here, and that `commits` name. A session lasts as long as the chunks
   * take, so `timeoutMs` only limits the repeats. Returns the last voter's lack of room, if that is the cause.
   */
  async confirmChunks(
    configuration: Configuration,
    commits: Basis,
    chunks: ReadonlySet<string>,
    timeoutMs: number,
  ): Promise<boolean | PeerRoom> {
    const { clock } = this.context;
    const others = this.othersIn(configuration);
    const lackOfRoom = (id: MemberId): PeerRoom | undefined => {
      const room = this.peer(id).chunks?.peerRoom;
      const isCutShort = room?.hashes.length === NO_ROOM_SAMPLES_MAX;
      return isCutShort || room?.hashes.some((hash) => chunks.has(hash)) ? room : undefined;
    };
    let isHeld = false;
    const isEnough = (synced: ReadonlySet<MemberId>): boolean =>
      (isHeld ||= this.isMajorityWith(
        configuration,
        (id) =>
          synced.has(id) &&
          this.holds(id, commits) &&
          !this.peer(id).chunks?.peerAwaitsChunks &&
          !lackOfRoom(id),
      ));
    for (let leftMs = timeoutMs; leftMs > 0; leftMs -= CONFIRM_PAUSE_MS) {
      if (!(await this.syncUntil(configuration, others, isEnough)) || isHeld) break;
      if (!this.isMajorityWith(configuration, (id) => !lackOfRoom(id))) break;
      await sleep(clock, CONFIRM_PAUSE_MS, this.stopping.signal);
    }
    return isHeld || (others.map(({ id }) => lackOfRoom(id)).find(Boolean) ?? false);
  }

  /** Resolves true once this copy has all commits that a majority had before the call. */
  gather(configuration: Configuration, timeoutMs: number): Promise<boolean> {
    const isEnough = (synced: ReadonlySet<MemberId>): boolean =>
      this.isMajorityWith(configuration, (id) => synced.has(id));
    return this.syncUntil(configuration, this.othersIn(configuration), isEnough, timeoutMs);
  }

  /**
   * Fetches those of the commits that this voter lacks. False if some may be at voters that didn't
   * answer.
   */
  async fetch(configuration: Configuration, commits: Basis): Promise<boolean> {
    const { history } = this.shared.replica;
    const isHere = (): boolean => includesAll(this.lost, missingCommits(history, commits));
    if (await this.shared.read(isHere)) return true;
    if (!(await this.syncUntil(configuration, this.othersIn(configuration), isHere))) return false;
    const missing = await this.shared.read(() => missingCommits(history, commits));
    this.lost = mergeBases([this.lost, missing]);
    return true;
  }

  /** Ends all sessions. */
  stop(): void {
    this.stopping.abort();
  }

  /** Resolves once the sessions have ended. They may need the replica's turn for that. */
  async stopped(): Promise<void> {
    await Promise.allSettled([...this.peers.values()].map(({ next, running }) => next ?? running));
  }

  private holds(id: MemberId, commits: Basis): boolean {
    return includesAll(this.peer(id).holds, commits);
  }

  private isAtMajority(configuration: Configuration, commits: Basis): boolean {
    return this.isMajorityWith(configuration, (id) => this.holds(id, commits));
  }

  /** Counts the voters that can't be called, such as this one, and the others that `counts` accepts. */
  private isMajorityWith(configuration: Configuration, counts: (id: MemberId) => boolean): boolean {
    const others = this.othersIn(configuration);
    return isMajority(configuration, (id) => counts(id) || !others.some((one) => one.id === id));
  }

  /** The other voters that can be called. A founder that still votes has no address. */
  private othersIn({ voters, outgoing }: Configuration): readonly Member[] {
    const all = new Map([...voters, ...outgoing].map((member) => [member.id, member]));
    const { device } = this.shared.replica;
    return [...all.values()].filter((one) => one.device !== device && one.address !== '');
  }

  /**
   * Syncs with the members at once, and resolves true as soon as `isEnough`. Otherwise waits for
   * all sessions, and resolves true if only a minority failed: then more can't be done.
   */
  private async syncUntil(
    configuration: Configuration,
    members: readonly Member[],
    isEnough: (synced: ReadonlySet<MemberId>) => boolean,
    timeoutMs?: number,
  ): Promise<boolean> {
    const [synced, failed] = [new Set<MemberId>(), new Set<MemberId>()];
    const over = new AbortController();
    const { promise: enough, resolve: succeed } = Promise.withResolvers<true>();
    const check = async (): Promise<void> => {
      if (await this.shared.read(() => isEnough(synced))) succeed(true);
    };
    const sessions = members.map(async (member) => {
      if (!(await this.syncWith(member))) return void failed.add(member.id);
      synced.add(member.id);
      await check();
    });
    const all = Promise.all([check(), ...sessions]).then(() =>
      isMajority(configuration, (id) => !failed.has(id)),
    );
    const late = timeoutMs === undefined ? [] : [sleep(this.context.clock, timeoutMs, over.signal)];
    return (await Promise.race([enough, all, ...late]).finally(() => over.abort())) === true;
  }

  /** Runs a session that starts after this call, and so covers all commits that are here now. */
  private syncWith(member: Member): Promise<boolean> {
    const peer = this.peer(member.id);
    return (peer.next ??= peer.running.then(async () => {
      peer.next = null;
      const session = syncWithMember(this.context, this.shared, member, {
        mode: 'sync',
        signal: this.stopping.signal,
        idleMs: STRONG_SILENCE_TIMEOUT_MS,
        // Voters get their entries from Raft.
        withoutStrongLog: true,
      });
      peer.running = session;
      const report = await session;
      if (report instanceof Error) return false;
      peer.holds = frontierOfLogHeads(report.peerHave ?? []);
      peer.chunks = { peerAwaitsChunks: report.peerAwaitsChunks, peerRoom: report.peerRoom };
      this.onSession?.(report);
      return true;
    }));
  }

  private peer(id: MemberId): Peer {
    const peer = this.peers.get(id) ?? { holds: new Map(), running: Promise.resolve(), next: null };
    this.peers.set(id, peer);
    return peer;
  }
}

/** Runs `work` with the sessions of a running voter, or else with sessions that end with it. */
export async function withVoterCommits<T>(
  context: Context,
  shared: SharedReplica,
  running: VoterCommits | null,
  work: (voters: VoterCommits, configuration: Configuration) => Promise<T>,
): Promise<T> {
  const { configuration } = (await openLedger(shared.replica)).state;
  if (running !== null) return work(running, configuration);
  const voters = new VoterCommits(context, shared);
  try {
    return await work(voters, configuration);
  } finally {
    voters.stop();
    await voters.stopped();
  }
}
