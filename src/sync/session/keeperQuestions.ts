/**
 * Asks an anchor which old versions it has, before this side requests any chunk. This side then
 * skips those versions (`repo/oldVersions.ts`), and requests all others.
 *
 *   anchor   KEEPS END        HELD…
 *   device             HOLDS…       WANT…
 *
 * Only a peer that has sent KEEPS before its END gets questions. A new server asks about each file of
 * each old build, so it names chunks by short ids if the peer has sent TAKES_IDS.
 */
import { fromHex, toHex } from '../../core/bytes.js';
import { slicesOf } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import type { ChunkOrList, WantedOldChunk } from '../../repo/blobs/api.js';
import type { OldVersionStore } from '../../repo/upkeep/api.js';
import { sendMessage, type SyncEffect } from './effects.js';
import {
  encodeMessage,
  HOLDS_ID_BYTES,
  HOLDS_IDS_PER_PAGE,
  HOLDS_PER_PAGE,
  type MessageOf,
  type SyncMessage,
} from './frames.js';
import type { IncomingStream } from './incoming.js';
import type { SyncStoreQueries } from './store.js';
import type { StrongLogTransfer } from './strong.js';
import { type AdmittedPeer } from './handshake.js';

/** Limits the answers that wait for a peer that never reads. A device fetches what it can't ask about. */
const QUESTIONS_MAX = 256;
const ID_CHARS = 2 * HOLDS_ID_BYTES;

/** Tells the peer that it may leave old versions to this side, or that this side leaves contents out. */
export function aboutContents(
  { keepsAllVersions, omitsFolders }: SyncStoreQueries,
  { sending, receiving }: Pick<AdmittedPeer, 'sending' | 'receiving'>,
): readonly SyncEffect[] {
  if (omitsFolders === true) return receiving ? [sendMessage({ type: 'omits' })] : [];
  if (keepsAllVersions !== true || !sending) return [];
  return [sendMessage({ type: 'takesIds' }), sendMessage({ type: 'keeps' })];
}

/** Puts chunks into HOLDS messages, and matches each HELD with its question. */
export class HoldingsQuery<Chunk extends ChunkOrList = ChunkOrList> {
  /** True if the peer has said that others may rely on it. */
  isKeeper = false;
  /** True if the peer has sent TAKES_IDS. */
  takesIds = false;
  /** By hash: whether the peer has the chunk. */
  readonly answers = new Map<string, boolean>();
  private readonly open: (readonly Chunk[])[] = [];
  private questionsLeft = QUESTIONS_MAX;

  get isOpen(): boolean {
    return this.open.length > 0;
  }

  ask(chunks: readonly Chunk[]): readonly Uint8Array[] {
    const { byId = [], byHash = [] } = Object.groupBy(chunks, ({ isList }) =>
      this.takesIds && !isList ? 'byId' : 'byHash',
    );
    const idsOf = (page: readonly Chunk[]): Uint8Array =>
      fromHex(page.map(({ hash }) => hash.slice(0, ID_CHARS)).join(''));
    return [
      ...this.openPages(byHash, HOLDS_PER_PAGE).map((page) =>
        encodeMessage({ type: 'holds', chunks: page }),
      ),
      ...this.openPages(byId, HOLDS_IDS_PER_PAGE).map((page) =>
        encodeMessage({ type: 'holdsIds', ids: idsOf(page) }),
      ),
    ];
  }

  private openPages(chunks: readonly Chunk[], perPage: number): readonly (readonly Chunk[])[] {
    const pages = slicesOf(chunks, perPage).slice(0, this.questionsLeft);
    this.questionsLeft -= pages.length;
    this.open.push(...pages);
    return pages;
  }

  /** Returns the chunks that the peer has. Ignores all messages but HELD. Throws `invalid`. */
  take(message: SyncMessage | null): readonly Chunk[] {
    if (message?.type !== 'held') return [];
    const page = this.open.shift();
    if (page?.length !== message.answers.length)
      throw new WnError('invalid', 'a HELD that answers no question');
    this.isKeeper = message.isKeeper;
    for (const [at, { hash }] of page.entries()) this.answers.set(hash, message.answers[at]!);
    return page.filter((_, at) => message.answers[at]);
  }
}

export class KeeperQuestions {
  /** True while the store records the skipped chunks. */
  busy = false;
  /** True if the peer has sent KEEPS before its END. */
  isPeerAnswering = false;
  readonly query = new HoldingsQuery<WantedOldChunk>();
  private readonly kept: WantedOldChunk[] = [];
  private askedAtStage: number | null = null;
  private answersLeft = QUESTIONS_MAX;

  constructor(private readonly store: OldVersionStore | undefined) {}

  /** While this is true, a WANT would ask for chunks that this side is about to skip. */
  get isDeciding(): boolean {
    return this.busy || this.query.isOpen;
  }

  /** Asks once all commits and entries are stored, and again if other sessions have brought more. */
  ask(incoming: IncomingStream, strong: StrongLogTransfer): readonly Uint8Array[] {
    const { store, query } = this;
    const { end } = incoming;
    if (store === undefined || !this.isPeerAnswering || this.isDeciding) return [];
    if (end === null || incoming.done || !incoming.quiet || strong.expectsRecords) return [];
    // The peer expects no DONE then, and may have left.
    if (incoming.satisfied && end.commits === 0 && !strong.isPeerWaiting) return [];
    if (this.askedAtStage === store.stage) return [];
    this.askedAtStage = store.stage;
    return query.ask(store.skippable().filter(({ hash }) => !query.answers.has(hash)));
  }

  /** Throws `invalid` for a violation of the protocol. */
  take(message: MessageOf<'held'>): readonly SyncEffect[] {
    const held = this.query.take(message);
    if (message.isKeeper) this.kept.push(...held);
    if (this.query.isOpen || this.kept.length === 0) return [];
    this.busy = true;
    return [{ do: 'skip', chunks: this.kept.splice(0) }];
  }

  answer(question: MessageOf<'holds' | 'holdsIds'>): readonly SyncEffect[] {
    if (--this.answersLeft < 0) throw new WnError('invalid', 'too many HOLDS');
    const { store } = this;
    const answers =
      question.type === 'holds'
        ? question.chunks.map((chunk) => store?.holds(chunk) === true)
        : idsIn(question.ids).map((id) => store?.holdsId(id) === true);
    return [sendMessage({ type: 'held', isKeeper: store?.isKeeper === true, answers })];
  }
}

function idsIn(bytes: Uint8Array): readonly string[] {
  if (bytes.length % HOLDS_ID_BYTES !== 0) throw new WnError('invalid', 'a part of a chunk’s id');
  return Array.from({ length: bytes.length / HOLDS_ID_BYTES }, (_, at) =>
    toHex(bytes.subarray(at * HOLDS_ID_BYTES, (at + 1) * HOLDS_ID_BYTES)),
  );
}
