/** Collects what a job needs to check a planned move: earlier moves with their signatures, and listings. */
import { encodeSignedCap } from '../../caps/cap.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { encodeReceipt } from '../../consensus/receipts/receiptText.js';
import { orNull, rethrowIfBug } from '../../core/errors.js';
import type { Commit } from '../../core/model/commit.js';
import { encodePayload } from '../../core/model/frame.js';
import { commitKey, type CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { isTagPlace, moveInCommit, type TagState } from '../../repo/tags/api.js';
import { exactFilesOf, type ExactFiles } from '../../tree/commit/exactFiles.js';
import {
  builtStateOf,
  foldersOfRelease,
  recordInMessage,
  recordOfMove,
  type MoveRecord,
} from '../../tree/follow/moveRecord.js';
import { hashOfListing, openState } from '../../tree/text/taggedFiles.js';
import type { Planner, SourcedMove } from '../deploy/planner.js';
import type { MoveEvidence, ShownMove } from '../deploy/provenMoves.js';
import { lastDecision } from '../history/moveTag.js';
import { onlyInCopy, type SentEvidence, type SignedMove } from './deployCalls.js';
import { signedLinksOf } from '../../caps/attenuate.js';

/** A later commit's signature vouches for an unsigned one. */
const UNSIGNED_COMMITS_MAX = 64;
/** More wouldn't fit into an answer. */
const LISTED_FILES_MAX = 200_000;

/** Reading a receipt takes a wait, so `addReceipts` fills those in after the plan. */
export interface OpenEvidence extends SentEvidence {
  readonly moves: readonly (Omit<SignedMove, 'receipt'> &
    Pick<ShownMove, 'decidedAt'> & { receipt: string | null })[];
}

export class EvidenceCollector implements MoveEvidence {
  private readonly shown = new Map<string, ShownMove & { readonly ref: CommitRef }>();
  private readonly states = new Map<string, TagState>();
  /** Only those that the check has asked for. */
  private readonly listings = new Map<string, ExactFiles | undefined>();

  constructor(private readonly planner: Planner) {}

  get moves(): readonly ShownMove[] {
    return [...this.shown.values()];
  }

  /** Undefined if a purge has changed the files since the id was made. */
  listingOf(id: string): ExactFiles | undefined {
    return this.listings.getOrInsertComputed(id, () => {
      const state = this.states.get(id);
      const files = state && orNull(() => exactFilesOf(openState(this.planner.replica, state), ''));
      return files && hashOfListing(files) === id ? files : undefined;
    });
  }

  show(ref: CommitRef, decidedAt: number | null = null): void {
    const { replica } = this.planner;
    const { name: tag, state } = moveInCommit(replica, ref)!;
    const [key, record] = [commitKey(ref), recordOfMove(replica, { ref })];
    decidedAt ??= this.shown.get(key)?.decidedAt ?? null;
    this.shown.set(key, { ref, tag, state: state!, record, decidedAt });
    this.noteStates(state!, record);
  }

  showNewest(tag: string): void {
    const { replica, releases } = this.planner;
    const [move, decidedAt] = [releases.newestMove(tag), lastDecision(replica, tag)];
    if ((isTagPlace(move) ? (move.entry ?? 0) : 0) !== decidedAt)
      throw onlyInCopy(`the last decision on ${tag} names no state`);
    if (isTagPlace(move)) this.show(move.ref, decidedAt);
  }

  /** Also shows the releases that name the folders which the move leaves as they are. */
  showSourcesOf({ tag, state, message, sources }: SourcedMove): void {
    const { releases, tags } = this.planner;
    const record = recordInMessage(message);
    for (const { ref } of sources) this.show(ref);
    if (record?.step !== 'release') {
      if (!tags.includes(tag)) this.show(releases.newestMove(tag)!.ref);
      return;
    }
    this.noteStates(state, record);
    for (const each of [releases.production, tag]) this.showNewest(each);
    for (const run of record.waiting ?? []) {
      const waiting = releases.buildsAt(tag, true).find((each) => each.record.run === run);
      if (waiting !== undefined) this.show(waiting.move.ref);
    }
    const isNamed = (path: string, each: MoveRecord | null): boolean =>
      each?.step === 'release' && [...foldersOfRelease(each), ...(each.keeps ?? [])].includes(path);
    for (const kept of record.keeps ?? []) {
      for (const { production } of [releases, ...releases.productions()]) {
        if (this.moves.some((each) => isNamed(kept, each.record))) break;
        const nested = releases.buildsAt(production, true).find((it) => isNamed(kept, it.record));
        if (nested !== undefined) this.show(nested.move.ref);
      }
    }
  }

  /** Call it after the check, which chooses the listings. */
  collect(): OpenEvidence {
    const listings = [...this.listings.values()].filter((each) => each !== undefined);
    if (listings.reduce((sum, { size }) => sum + size, 0) > LISTED_FILES_MAX)
      throw onlyInCopy('the listings are too long');
    const moves = Array.from(this.shown.values(), ({ ref, decidedAt }) => ({
      ...signedMoveAt(this.planner.replica, ref),
      ...{ isNewest: decidedAt !== null, decidedAt, receipt: null },
    }));
    return { moves, listings };
  }

  private noteStates(state: TagState, record: MoveRecord | null): void {
    const built = record?.step === 'release' ? builtStateOf({ state }, record) : state;
    for (const each of [state, built]) this.states.getOrInsert(each.id, each);
  }
}

function signedMoveAt(replica: Replica, ref: CommitRef): Omit<SignedMove, 'isNewest' | 'receipt'> {
  const { history, authority } = replica;
  const commits: Commit[] = [history.commit(ref)];
  const lastSeq = Math.min(history.log(ref.log)!.folded, ref.seq + UNSIGNED_COMMITS_MAX);
  for (let seq = ref.seq + 1; commits.at(-1)!.sig === null; seq++) {
    if (seq > lastSeq) throw onlyInCopy('an earlier move is far from a signature');
    // The header alone makes a commit's id.
    commits.push({ ...history.commit({ log: ref.log, seq }), groups: [] });
  }
  const { dev: device, epoch, seq, prev, cap } = commits[0]!.header;
  const payloads = commits.map((commit, at) =>
    encodePayload(commit, { prev: commit.header.prev, cap: commits[at - 1]?.header.cap ?? null }),
  );
  const caps = signedLinksOf(authority.chainOf(moveInCommit(replica, ref)!.cap) ?? []).map(
    encodeSignedCap,
  );
  return { device, epoch, seq, prev, cap: cap!, payloads, caps };
}

export async function addReceipts(ledger: Ledger, { moves }: OpenEvidence): Promise<void> {
  try {
    for (const move of moves)
      if (move.decidedAt) move.receipt = encodeReceipt(await ledger.receipt(move.decidedAt));
  } catch (error) {
    throw onlyInCopy(rethrowIfBug(error).message);
  }
}
