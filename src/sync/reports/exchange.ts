/**
 * The part of a session that says what became of commits (docs/design/reports.md). It rides on the
 * session's flights, so it costs no round trip.
 *
 *   dialler   HELLO WANT_REPORTS HAVE                    own, REPORTS, END
 *   answerer                       HELLO own, WANT_REPORTS, REPORTS, HAVE END          own, if changed
 *
 * `own` is a server's signed report, and FILES with the paths that a copy couldn't write. FILES goes
 * only to the peer. A side without trouble sends no FILES.
 */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Clock } from '../../core/ports.js';
import {
  decodeMessage,
  encodeMessage,
  HELD_REPORTS_MAX,
  REPORTS_PER_MESSAGE_MAX,
  type MessageOf,
} from '../session/frames.js';
import { decodeReport, isFailure, serverKey, type SignedReport } from './format.js';
import { HEARSAY_GAIN_MS, type ArrivedReport, type HeldReport, type ReportStore } from './store.js';

export type FileTrouble = Omit<MessageOf<'files'>, 'type'>;
export type ReportMessage = MessageOf<'files' | 'reports' | 'wantReports'>;
export type WantedReports = MessageOf<'wantReports'>['wanted'];

/** A server that stays connected repeats its report this often, so that it doesn't count as silent. */
const REPEAT_MS = 15_000;
const STRANGERS_MAX = 1_024;

/** What a copy says about itself. */
export interface OwnDelivery {
  /** Null unless the copy is a server, or has been one. */
  readonly report: SignedReport | null;
  readonly files: FileTrouble | null;
}

export interface ReportExchangeConfig {
  readonly store: ReportStore;
  readonly clock: Clock;
  readonly isDialler: boolean;
  /** What to ask the peer for. */
  readonly wanted: WantedReports | null;
  /** Called between writes to the replica. An anchor has nothing to say about itself. */
  readonly own?: () => Promise<OwnDelivery>;
  /** Called when the peer reports other trouble with its files than before, or none. */
  readonly onPeerFiles?: (trouble: FileTrouble | null) => void;
}

export interface ReportPeer {
  readonly device: DeviceId;
  readonly follows: boolean;
}

export function isReportMessageType(type: string | undefined): type is ReportMessage['type'] {
  return type === 'files' || type === 'reports' || type === 'wantReports';
}

export class ReportExchange {
  peerFiles: FileTrouble | null = null;
  /** What the peer has last heard about this copy. */
  told: OwnDelivery = { report: null, files: null };
  private peer: ReportPeer | null = null;
  private toldMs = -Infinity;
  private hasAnswered = false;
  private hasSeenForgery = false;
  /** Reports whose devices the commits of this session may yet introduce. */
  private strangers: ArrivedReport[] = [];
  /** By server, so that a peer that doesn't read can't make the queue grow. */
  private readonly queued = new Map<string, HeldReport>();
  private stopListening: () => void = () => undefined;

  constructor(private readonly config: ReportExchangeConfig) {}

  /** False until the peer is admitted, and for a peer that hasn't proven its right. */
  get hasBegun(): boolean {
    return this.peer !== null;
  }

  /** The tags in reports that wait for the commit which gives their device a right. Not verified. */
  get tagsOfStrangers(): readonly string[] {
    return this.strangers.flatMap(({ bytes }) => {
      const report = decodeReport(bytes);
      return report?.tag == null || this.config.store.hasLeft(report.device) ? [] : report.tag;
    });
  }

  /** The dialler sends this with its greeting. */
  async question(): Promise<readonly Uint8Array[]> {
    const { wanted, store } = this.config;
    if (wanted === null) return [];
    const all = wanted === 'collected' ? [] : await store.all().catch(rethrowIfBug);
    const held = (all instanceof WnError ? [] : all)
      .filter(({ report }) => wanted === 'all' || isFailure(report.outcome))
      .slice(0, HELD_REPORTS_MAX)
      .map((each) => ({
        server: shortKey(each.report),
        serial: each.report.serial,
        ageMs: this.ageOf(each),
      }));
    return [encodeMessage({ type: 'wantReports', wanted, held })];
  }

  /** The first frames for an admitted peer. */
  async begin(peer: ReportPeer): Promise<readonly Uint8Array[]> {
    this.peer = peer;
    const asks = !this.config.isDialler;
    // A server that was restored, and whose clock is behind, learns which serial it has to beat.
    for (const held of this.config.store.ofDevice(peer.device)) this.queue(held);
    const returned = this.queuedFrames();
    return [...returned, ...(await this.ownNews()), ...(asks ? await this.question() : [])];
  }

  /** Frames for what has changed in this copy since the peer last heard of it. */
  async ownNews(): Promise<readonly Uint8Array[]> {
    if (this.peer === null || this.config.own === undefined) return [];
    const { report, files } = await this.config.own();
    const frames: Uint8Array[] = [];
    if (JSON.stringify(files) !== JSON.stringify(this.told.files))
      frames.push(this.filesFrame(files));
    const isNew = (report?.serial ?? -1) > (this.told.report?.serial ?? -1);
    if (isNew) this.told = { ...this.told, report };
    return [...frames, ...this.ownReport(isNew)];
  }

  /** Call this from time to time in a session that stays open. */
  async heartbeat(): Promise<readonly Uint8Array[]> {
    // Finds the reports that other processes have stored.
    if (this.hasAnswered) await this.config.store.all();
    return this.ownReport(false);
  }

  /** Returns the answers. `wake` is called whenever `nextFrame` has more from then on. */
  async take(message: ReportMessage, wake: () => void): Promise<readonly Uint8Array[]> {
    if (this.peer === null) return [];
    if (message.type === 'files') {
      this.takeFiles(message);
      return [];
    }
    if (message.type === 'wantReports') return this.answer(message, wake);
    const from = { from: this.peer.device, isFromCaller: !this.config.isDialler };
    for (const each of message.reports) this.takeReport({ ...each, ...from });
    return [];
  }

  /** For a peer in this process, whose `ownNews` have come after the channel was closed. */
  async takeAfterSession(frames: readonly Uint8Array[]): Promise<void> {
    for (const frame of frames)
      await this.take(decodeMessage(frame) as ReportMessage, () => undefined);
  }

  /** Call this after commits have arrived. */
  retryStrangers(): void {
    for (const each of this.strangers.splice(0)) this.takeReport(each);
  }

  /** The reports that have come from elsewhere since the last call. */
  nextFrame(): Uint8Array | undefined {
    if (this.queued.size === 0) return undefined;
    const reports = [];
    for (const [key, held] of this.queued) {
      this.queued.delete(key);
      reports.push({ bytes: held.report.bytes, ageMs: this.ageOf(held) });
      if (reports.length === REPORTS_PER_MESSAGE_MAX) break;
    }
    return encodeMessage({ type: 'reports', reports });
  }

  async end(): Promise<void> {
    this.stopListening();
    await this.config.store.saved();
  }

  private ownReport(isNew: boolean): readonly Uint8Array[] {
    const { report } = this.told;
    const nowMs = this.config.clock.monotonicMs();
    const isDue = isNew || nowMs - this.toldMs >= REPEAT_MS;
    if (report === null || !isDue) return [];
    this.toldMs = nowMs;
    return [encodeMessage({ type: 'reports', reports: [{ bytes: report.bytes, ageMs: 0 }] })];
  }

  private filesFrame(files: FileTrouble | null): Uint8Array {
    this.told = { ...this.told, files };
    return encodeMessage({ type: 'files', unwritten: [], total: 0, failure: null, ...files });
  }

  private takeFiles({ unwritten, total, failure }: FileTrouble): void {
    this.peerFiles = total === 0 && failure === null ? null : { unwritten, total, failure };
    this.config.onPeerFiles?.(this.peerFiles);
  }

  private takeReport(arrived: ArrivedReport): void {
    // Nobody passes on a report without checking it, so this peer gets no more signature checks.
    if (this.hasSeenForgery) return;
    const verdict = this.config.store.take(arrived);
    this.hasSeenForgery = verdict === 'forged';
    if (verdict === 'stranger' && this.strangers.length < STRANGERS_MAX)
      this.strangers.push({ ...arrived, bytes: Uint8Array.from(arrived.bytes) });
  }

  private async answer(
    { wanted, held }: MessageOf<'wantReports'>,
    wake: () => void,
  ): Promise<readonly Uint8Array[]> {
    const { store, own } = this.config;
    // Anchors ask each other for all reports, so they needn't offer the collected ones.
    if (this.hasAnswered || (wanted === 'collected' && own === undefined)) return [];
    this.hasAnswered = true;
    const theirs = new Map(held.map((each) => [each.server, each]));
    const ofFailures = new Map(held.map(({ server, serial }) => [server, serial]));
    const offer = (each: HeldReport): void => {
      const { report, isCollected } = each;
      if (report === this.told.report || store.hasLeft(report.device)) return;
      if (wanted === 'collected' && !isCollected) return;
      if (wanted === 'failures') {
        const last = ofFailures.get(shortKey(report));
        // The peer must also get the report that ends a failure.
        if (last === undefined ? !isFailure(report.outcome) : report.serial <= last) return;
        ofFailures.set(shortKey(report), report.serial);
      }
      this.queue(each);
    };
    for (const each of await store.all()) {
      const { serial = -1, ageMs = 0 } = theirs.get(shortKey(each.report)) ?? {};
      // With an outdated age, the peer would take a server for silent.
      if (each.report.serial > serial || ageMs - this.ageOf(each) >= HEARSAY_GAIN_MS) offer(each);
    }
    if (this.peer?.follows === true)
      this.stopListening = store.listen((each) => {
        offer(each);
        if (this.queued.size > 0) wake();
      });
    return this.queuedFrames();
  }

  private ageOf({ heardMs }: HeldReport): number {
    return Math.max(0, Math.floor(this.config.clock.monotonicMs() - heardMs));
  }

  private queue(held: HeldReport): void {
    this.queued.set(serverKey(held.report), held);
  }

  private queuedFrames(): readonly Uint8Array[] {
    const frames: Uint8Array[] = [];
    while (this.queued.size > 0) frames.push(this.nextFrame()!);
    return frames;
  }
}

/** The first 8 bytes of the device, and its place. */
function shortKey({ device, place }: SignedReport): string {
  return device.slice(0, 16) + place;
}
