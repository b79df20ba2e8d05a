/**
 * Lets one anchor answer for the others, so that a device needn't call them.
 *
 *   device            its anchor                another anchor, which the first one follows
 *   SPREAD, RUNS ──▶  RUNS, CONFIRM        ──▶
 *                ◀──  VOUCH            ◀──      CONFIRMED
 */
import { WnError } from '../../core/errors.js';
import type { DeviceId } from '../../core/model/ids.js';
import { sendMessage, type SyncEffect } from './effects.js';
import { encodeMessage, type MessageOf } from './frames.js';
import { logKey, type LogHeads } from './have.js';
import type { IncomingStream } from './incoming.js';
import { newestHeadOf, pagesOf } from './offers.js';
import type { SyncStoreQueries } from './store.js';

type PendingQueries = Pick<SyncStoreQueries, 'firstPending' | 'headsAt'>;

/** The most CONFIRMs that may wait for their answers. */
export const OPEN_CONFIRMS_MAX = 4_096;

export type Vouch = Omit<MessageOf<'vouch'>, 'type'>;
export type Confirmation = Omit<MessageOf<'confirmed'>, 'type'>;

/** An anchor's knowledge of the other anchors. */
export interface Voucher {
  /** The last entry of the strong log that may be decided, even if it isn't applied here. */
  strongIndex(): number;
  /** The anchors that are in step with this one, and would admit the caller. */
  inStep(caller: DeviceId): readonly DeviceId[];
  /** The same, but overlooks short breaks, after which all followers would call another anchor. */
  latelyInStep(caller: DeviceId): readonly DeviceId[];
  /** Those of `inStep` that confirm in time all that is here now. The caller has brought `chunks`. */
  spread(caller: DeviceId, chunks: number): Promise<readonly DeviceId[]>;
  /** The devices that this anchor refuses. Null if `peer` must not vouch for it. */
  refusedDevices(peer: DeviceId): readonly DeviceId[] | null;
}

/** Set by a dialler that wants a VOUCH. */
export interface VouchRequest {
  /** True if the other anchors may lack commits of this device, even if it sends none now. */
  readonly hasUnconfirmed: boolean;
  /** Called once in a sync, and at each change while following. */
  readonly onVouch: (vouch: Vouch) => void;
}

/** The SPREAD and VOUCH of one session, on either side. */
export class VouchExchange {
  private isAwaited = false;
  private asked: { readonly hasUnconfirmed: boolean; readonly strongIndex: number } | null = null;
  private state: 'none' | 'owed' | 'spreading' | 'sent' = 'none';
  private lastSent: string | null = null;

  constructor(
    private readonly request: VouchRequest | undefined,
    private readonly voucher: Voucher | undefined,
    private readonly store: PendingQueries,
  ) {}

  get isDone(): boolean {
    return !this.isAwaited && (this.state === 'none' || this.state === 'sent');
  }

  /** The dialler's question. It leaves before the peer's version is known. */
  question(): readonly Uint8Array[] {
    if (this.request === undefined) return [];
    return [encodeMessage({ type: 'spread', hasUnconfirmed: this.request.hasUnconfirmed })];
  }

  /** Call this if the peer's version answers the question. */
  expectAnswer(): void {
    this.isAwaited = this.request !== undefined;
  }

  /** Throws `invalid`. */
  take(message: MessageOf<'spread' | 'vouch'>): readonly SyncEffect[] {
    if (message.type === 'vouch') {
      this.isAwaited = false;
      return [{ do: 'noteVouch', vouch: message }];
    }
    if (this.asked !== null) throw new WnError('invalid', 'a second SPREAD');
    this.asked = { ...message, strongIndex: this.voucher?.strongIndex() ?? 0 };
    this.state = 'owed';
    return [];
  }

  /** Answers a caller that will leave, once all that it brings is stored. */
  effects(caller: DeviceId, incoming: IncomingStream): readonly SyncEffect[] {
    const { voucher, asked } = this;
    if (this.state !== 'owed' || !(incoming.done || incoming.satisfied)) return [];
    // The other anchors get their chunks from here, so the caller must bring them these itself.
    if (incoming.isDeclining) return this.answer([]);
    const { storedCommits, blobs } = incoming;
    const hasNews = asked?.hasUnconfirmed === true || storedCommits + blobs > 0;
    // The caller doesn't get pending commits from here, so it must call a peer that has folded them.
    const mustAsk = hasNews || (this.store.firstPending?.().length ?? 0) > 0;
    if (voucher === undefined || !mustAsk) return this.answer(voucher?.inStep(caller) ?? []);
    this.state = 'spreading';
    return [{ do: 'spread', caller, chunks: blobs }];
  }

  /** Answers a caller that follows, and again after each change. */
  effectsLive(caller: DeviceId): readonly SyncEffect[] {
    if (this.asked === null) return [];
    const anchors = this.voucher?.latelyInStep(caller) ?? [];
    return anchors.join() === this.lastSent ? [] : this.answer(anchors);
  }

  answer(anchors: readonly DeviceId[]): readonly SyncEffect[] {
    this.state = 'sent';
    this.lastSent = anchors.join();
    const strongIndex = this.asked?.strongIndex ?? 0;
    return [sendMessage({ type: 'vouch', anchors, strongIndex })];
  }
}

interface OpenConfirm {
  readonly id: number;
  readonly withChunks: boolean;
  /** The number of commits that had arrived before it. */
  readonly commits: number;
  /** True if this side has folded a commit that is pending at the peer. */
  readonly isAhead: boolean;
}

/** The CONFIRM and CONFIRMED of a session that follows, on either side. */
export class Confirmations {
  private unsent: Uint8Array[] = [];
  private open: OpenConfirm[] = [];

  constructor(
    private readonly incoming: IncomingStream,
    private readonly store: PendingQueries,
    private readonly refusedDevices: () => readonly DeviceId[] | null,
  ) {}

  ask(id: number, withChunks: boolean): void {
    const [pending = []] = pagesOf(this.store.firstPending?.() ?? []);
    this.unsent.push(encodeMessage({ type: 'confirm', id, withChunks, pending }));
  }

  /** Throws `invalid` for too many. */
  take({ id, withChunks, pending }: MessageOf<'confirm'>): void {
    if (this.open.length >= OPEN_CONFIRMS_MAX) throw new WnError('invalid', 'too many CONFIRMs');
    const commits = this.incoming.receivedCommits;
    this.open.push({ id, withChunks, commits, isAhead: this.hasFoldedAny(pending) });
  }

  /** A question follows the commits that it is about. Call this after the step that asks for chunks. */
  frames(haveAllCommitsLeft: boolean): readonly Uint8Array[] {
    if (this.unsent.length + this.open.length === 0) return [];
    const { storedCommits, quiet, expectsChunks } = this.incoming;
    const due = new Set(
      this.open.filter(
        ({ commits, withChunks }) =>
          storedCommits >= commits && (!withChunks || (quiet && !expectsChunks)),
      ),
    );
    this.open = this.open.filter((question) => !due.has(question));
    const answers = [...due].map((question) => this.answer(question));
    return [...(haveAllCommitsLeft ? this.unsent.splice(0) : []), ...answers];
  }

  private hasFoldedAny(logs: readonly LogHeads[]): boolean {
    if (logs.length === 0) return false;
    const { store } = this;
    const pendingFrom = new Map(store.firstPending?.().map((head) => [logKey(head), head.seq]));
    return logs.some((log) => {
      const { seq = Infinity } = newestHeadOf(log) ?? {};
      const isPending = seq >= (pendingFrom.get(logKey(log)) ?? Infinity);
      return !isPending && store.headsAt(log.dev, log.epoch, seq).length > 0;
    });
  }

  private answer({ id, isAhead }: OpenConfirm): Uint8Array {
    const refused = this.refusedDevices();
    const { heldBack, isDeclining } = this.incoming;
    const isWhole = refused !== null && !isAhead && heldBack === 0 && !isDeclining;
    return encodeMessage({ type: 'confirmed', id, isWhole, refused: refused ?? [] });
  }
}
