/**
 * Continues a session after its exchange. Each side sends new commits as they appear and confirms
 * what it has stored. Credit, batches and limits are those of the exchange; only END is no longer
 * used. The class has no side effects, like the session.
 *
 *   RUNS…  WANT  BLOB…  CREDIT  STORED      in any order and direction, until one side leaves
 *
 * A peer that has other sources gets an OFFER instead of RUNS, and fetches what it lacks.
 *
 * STORED is also sent after a pause, as a heartbeat: without it, a lost peer looks like an idle
 * one. It is sent, too, when chunks may have arrived that the peer requested earlier and didn't
 * get. A STORED with the same count makes the peer ask again.
 */
import { WnError } from '../../core/errors.js';
import { sendMessage, sends, type SyncEffect, type SyncOutcome } from './effects.js';
import type { SyncMessage } from './frames.js';
import { logKey, type LogHeads } from './have.js';
import type { IncomingStream } from './incoming.js';
import type { AdmittedPeer } from './handshake.js';
import type { OutgoingStream } from './outgoing.js';
import { packRuns } from './pack.js';
import type { PeerPosition } from './peerPosition.js';
import { refusalError, REPAIRING_TEXT } from './refusal.js';
import { lastSeqOf } from './commitSources.js';
import type { CommitFetcher } from './fetcher.js';
import { newestHeadOf, OfferedCommits, type PeerAnnounceRule } from './offers.js';
import { OpenUpload } from './openUpload.js';
import { Confirmations, type Confirmation } from './vouching.js';
import type { DeviceId } from '../../core/model/ids.js';
import { isMovedEpoch } from '../../repo/history/api.js';
import { isOrderLog } from '../../repo/purge/api.js';
import type { AdvertisedLogHead, CommitRun, SyncStoreQueries } from './store.js';
import type { ChunkQueue } from './chunkQueue.js';

const RIGHT_ENDED = 'your right to this workspace has ended';
const HEALING = 'a copy is healing damaged data, so the sync begins again';

export interface FollowPhaseConfig {
  readonly store: SyncStoreQueries;
  readonly peer: AdmittedPeer;
  readonly out: OutgoingStream;
  readonly incoming: IncomingStream;
  readonly chunks: ChunkQueue;
  /** At first, what both sides hold after the exchange. */
  readonly position: PeerPosition;
  /** The keys of logs that are forked, or of which the peer has refused commits. */
  readonly disputed: ReadonlySet<string>;
  /** `ForkRepair.stage` when the session began. */
  readonly repairStage: string | undefined;
  /** `KnownDamage.stage` when the session began. */
  readonly damageStage: string | undefined;
  /** Null if the peer or the store knows no offers. */
  readonly fetcher: CommitFetcher | null;
  readonly peerRule: PeerAnnounceRule;
  /** True for a run that the peer can't get sooner from anybody else, although it isn't from here. */
  readonly isFirstSource: (run: CommitRun) => boolean;
  /** True for a run that the peer should be getting from its hub. The offer is only a safeguard. */
  readonly mayOfferLater: (run: CommitRun) => boolean;
  readonly refusedDevices: () => readonly DeviceId[] | null;
  /** True if the caller wants `upload` effects, and the peer knows CONFIRM. */
  readonly followsUpload: boolean;
}

interface Unconfirmed {
  /** The run is stored once the peer has confirmed this many commits. */
  readonly upTo: number;
  readonly key: string;
  readonly before: AdvertisedLogHead | undefined;
}

export class FollowPhase {
  readonly confirmations: Confirmations;
  private readonly upload: OpenUpload | null;
  private isUploadNews = false;
  private readonly offered = new OfferedCommits();
  /** With commits in flight or on offer. A forked log is included once it was sent whole. */
  private readonly peerHolds: PeerPosition;
  /** Runs that the peer hasn't confirmed, in order, with its previous state of each log. */
  private unconfirmed: Unconfirmed[] = [];
  private commitsRead: number;
  /** True if the peer has just confirmed again that it has stored everything. */
  private allConfirmed = false;
  /** True if the store may have something that the peer lacks. */
  private hasNews = true;
  /** The strong log's last index when commits were last queued, and the time before. */
  private strongIndexes = { queued: 0, sent: 0 };
  /** True once chunks take so long that commits and entries no longer wait for them. */
  private isTransferLong = false;
  private isChunkReportDue = false;
  private confirmedStored: number;
  private reportedCommits: number;
  private reportedBlobs: number;
  /**
   * The value of `chunks.absent` when this side last sent STORED to make the peer request missing
   * chunks again.
   */
  private reportedAbsent = 0;
  private acknowledged: number;
  private reportedAcknowledged: number;

  constructor(private readonly config: FollowPhaseConfig) {
    const { out, incoming, position } = config;
    this.peerHolds = position;
    this.confirmedStored = incoming.storedCommits;
    this.reportedCommits = incoming.storedCommits;
    this.reportedBlobs = incoming.blobs;
    this.acknowledged = this.reportedAcknowledged = this.commitsRead = out.commits;
    this.confirmations = new Confirmations(incoming, config.store, config.refusedDevices);
    this.upload = config.followsUpload ? new OpenUpload(this.confirmations) : null;
    config.chunks.onNext = (hash) => this.upload?.noteSent(hash);
    incoming.follow();
    config.fetcher?.follow(config.disputed);
  }

  /** The commits that the peer has confirmed. Those in flight may never arrive. */
  get peerHave(): readonly AdvertisedLogHead[] {
    const held = this.peerHolds.all();
    const inFlight = this.unconfirmed.map(({ key, before }) => [key, before] as const);
    for (const [key, before] of [...this.offered.peerHeads(), ...inFlight.reverse()]) {
      if (before === undefined) held.delete(key);
      else held.set(key, before);
    }
    for (const key of this.config.disputed) held.delete(key);
    return [...held.values()];
  }

  /** The last entry that may be sent: all commits that were here before it have left. */
  get coveredStrongIndex(): number {
    const index = this.strongIndexes[this.config.out.drained ? 'queued' : 'sent'];
    return Math.min(index, this.offered.coveredStrongIndex);
  }

  settled(outcome: SyncOutcome): SyncEffect {
    return { do: 'settled', outcome, peerHolds: () => this.peerHave };
  }

  /** Records that the store may have something new. */
  news(): void {
    this.hasNews = true;
    this.config.incoming.recheckMissingChunks();
  }

  get needsTicks(): boolean {
    return this.config.incoming.expectsChunks || this.offered.needsTicks;
  }

  /** Call this every second while `needsTicks`. */
  tick(): void {
    this.offered.tick();
    this.isTransferLong = this.isChunkReportDue = true;
    this.config.incoming.recheckMissingChunks();
  }

  /** True if the received commits are stored, with their chunks unless those take long. */
  get isReadyForEntries(): boolean {
    const { incoming } = this.config;
    return incoming.quiet || (this.isTransferLong && incoming.hasStoredAllCommits);
  }

  /** Call this with the runs that the peer has sent. */
  noteRuns(runs: readonly CommitRun[]): void {
    for (const run of runs)
      this.notePeerHas({ dev: run.dev, epoch: run.epoch, seq: lastSeqOf(run), head: '' });
  }

  /** Throws `invalid` for a violation of the protocol. */
  take(message: SyncMessage): void {
    const { incoming, out } = this.config;
    switch (message.type) {
      case 'offer':
        return this.takeOffer(message.logs);
      case 'fetch':
        return this.takeFetch(message.logs, message.isLasting);
      case 'confirm':
        return this.confirmations.take(message);
      case 'credit':
        return out.grant(message.bytes);
      case 'want':
        this.upload?.noteWant(message.hashes, (hash) => this.config.store.holdsBlob(hash));
        this.isUploadNews ||= this.upload?.isEmpty === false;
        return this.config.chunks.add(message);
      case 'stored':
        if (message.commits < this.acknowledged || message.commits > out.commits) {
          throw new WnError('invalid', 'a receipt for commits that were never sent');
        }
        if (message.commits === this.acknowledged) incoming.askAgain();
        this.acknowledged = message.commits;
        this.unconfirmed = this.unconfirmed.filter(({ upTo }) => upTo > message.commits);
        this.allConfirmed = this.unconfirmed.length === 0 && this.offered.isEmpty;
        return;
      default:
        throw new WnError('invalid', `a message out of place: ${message.type}`);
    }
  }

  takeConfirmed(confirmation: Confirmation): readonly SyncEffect[] {
    if (this.upload === null) return [{ do: 'noteConfirmation', confirmation }];
    this.upload.noteConfirmed();
    return [{ do: 'upload', upload: null }];
  }

  private takeOffer(logs: readonly LogHeads[]): void {
    const { fetcher } = this.config;
    for (const head of logs.map(newestHeadOf)) {
      if (head === null) continue;
      // If this side has sent or offered the commit, the peer knows that it is here.
      const isNewsToPeer = (this.peerHolds.get(logKey(head))?.seq ?? -1) < head.seq;
      if (fetcher === null) this.noteClaim(head);
      else this.notePeerHas(head);
      fetcher?.note(head, isNewsToPeer);
    }
  }

  private takeFetch(logs: readonly LogHeads[], isLasting: boolean): void {
    for (const log of logs) {
      const head = newestHeadOf(log);
      if (head !== null) this.noteClaim(head);
      const key = logKey(log);
      if (!this.offered.want(key)) continue;
      this.hasNews = true;
      if (isLasting) this.config.peerRule.lasting.add(key);
    }
  }

  /** Ignores a log that was never sent or offered, because a peer can make up any number of those. */
  private noteClaim(head: AdvertisedLogHead): void {
    if (this.peerHolds.get(logKey(head)) !== undefined) this.notePeerHas(head);
  }

  private notePeerHas(head: AdvertisedLogHead): void {
    this.peerHolds.record(head);
    if (this.offered.noteHeld(head))
      this.allConfirmed = this.unconfirmed.length === 0 && this.offered.isEmpty;
  }

  /** Returns the next steps. Throws `denied` once the peer has lost its right. */
  effects(): readonly SyncEffect[] {
    const { incoming, out, chunks } = this.config;
    const news = this.sendNews();
    const frames = [...out.frames()];
    // The pass may have met a log that has to be sent from an earlier commit on.
    if (this.sendNews()) frames.push(...out.frames());
    if (!this.config.peerRule.hasHub) this.offered.hurry();
    frames.push(...this.offered.frames(), ...(this.config.fetcher?.frames() ?? []));
    const effects = [...sends(frames), ...incoming.effectsLive()];
    const found = news && chunks.absent > this.reportedAbsent;
    if (found) this.reportedAbsent = chunks.absent;
    if (found || incoming.storedCommits > this.confirmedStored) effects.push(this.stored());
    // After STORED, so that the peer asks for chunks that were absent before it confirms.
    effects.push(...sends(this.confirmations.frames(!this.hasNews && out.drained)));
    if (this.isUploadNews) effects.push({ do: 'upload', upload: this.upload });
    this.isUploadNews = false;
    return [...effects, ...this.progress()];
  }

  /**
   * Reports progress since the last report. Received commits count once their chunks are stored,
   * too, unless that takes long.
   */
  private progress(): readonly SyncEffect[] {
    const { incoming } = this.config;
    const { quiet, storedCommits, blobs } = incoming;
    const received = quiet || this.isTransferLong ? storedCommits - this.reportedCommits : 0;
    const chunks = quiet || this.isChunkReportDue ? blobs - this.reportedBlobs : 0;
    this.isTransferLong &&= !quiet;
    this.isChunkReportDue = false;
    const acknowledged = this.acknowledged - this.reportedAcknowledged;
    if (received === 0 && chunks === 0 && acknowledged === 0 && !this.allConfirmed) return [];
    this.allConfirmed = false;
    this.reportedCommits += received;
    this.reportedBlobs += chunks;
    this.reportedAcknowledged = this.acknowledged;
    return [{ do: 'moved', received, chunks, acknowledged }];
  }

  /** Confirms the number of stored commits, even if it hasn't changed. */
  stored(): SyncEffect {
    this.confirmedStored = this.config.incoming.storedCommits;
    return sendMessage({ type: 'stored', commits: this.confirmedStored });
  }

  /** Queues new commits. Returns true if there was something new, even if nothing had to be sent. */
  private sendNews(): boolean {
    const { store, peer, out } = this.config;
    if (!this.hasNews) return false;
    const { device, credential } = peer.hello;
    // Checks the peer's right before each send, so that a revoked peer gets no new commits. The
    // error may name the reason, since the peer was admitted before.
    if (!store.admit(device, credential).ok) throw refusalError('denied', RIGHT_ENDED);
    if (store.forks?.stage !== this.config.repairStage) throw refusalError('later', REPAIRING_TEXT);
    if (store.knownDamage?.stage !== this.config.damageStage) throw refusalError('later', HEALING);
    if (!out.drained) return false;
    this.hasNews = false;
    const sent = this.coveredStrongIndex;
    this.strongIndexes = { queued: store.strong?.index() ?? 0, sent };
    const wanted = this.offered.takeWanted();
    for (const [key, head] of wanted) this.peerHolds.restore(key, head);
    out.add(packRuns(this.sendOrOffer(this.peerHolds.missing(), new Set(wanted.keys()))));
    return true;
  }

  /** Yields the runs to send, and offers the others. `wanted` has the keys of logs to send in any case. */
  private *sendOrOffer(
    runs: Iterable<CommitRun>,
    wanted: ReadonlySet<string>,
  ): Generator<CommitRun> {
    for (const run of runs) {
      const { dev, epoch } = run;
      const [key, seq] = [logKey(run), lastSeqOf(run)];
      const head = { dev, epoch, seq, head: this.config.store.headsAt(dev, epoch, seq)[0] ?? '' };
      const before = this.peerHolds.get(key);
      const isDue = wanted.has(key) || head.head === '' || this.sendsUnasked(run);
      this.peerHolds.record(head);
      if (isDue && !this.offered.has(key)) {
        this.commitsRead += run.payloads.length;
        this.unconfirmed.push({ upTo: this.commitsRead, key, before });
        yield run;
        continue;
      }
      // The peer may have offered the same since this pass began.
      if (!this.offered.has(key) && seq <= (before?.seq ?? -1)) continue;
      this.offered.add(head, before, this.strongIndexes.sent);
      if (isDue || !this.config.mayOfferLater(run)) this.offered.hurry();
      // Without the offered commits before it, the peer would refuse the run.
      if (isDue) this.hasNews = this.offered.want(key);
    }
  }

  /** A seq says nothing about a forked log, and purges and moves must not wait. */
  private sendsUnasked(run: CommitRun): boolean {
    const { store, peerRule, disputed, isFirstSource } = this.config;
    if (!peerRule.covers(run) || run.dev === store.device) return true;
    if (disputed.has(logKey(run)) || isOrderLog(run) || isMovedEpoch(run.epoch)) return true;
    return isFirstSource(run);
  }
}
