/**
 * Builds the offer of a job, with the signed commit and entries from which the worker checks the
 * job itself (`worker/checkOffer.ts`). An anchor has no right to execute, so its word isn't enough.
 */
import { encodeSignedCap } from '../../caps/cap.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import type { Proof } from '../../consensus/strong/types.js';
import { orNull } from '../../core/errors.js';
import { encodePayload } from '../../core/model/frame.js';
import type { NodeId } from '../../core/model/ids.js';
import { commitOfStamp, type CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { hasJobStateChanged, type LoadedJob } from '../client/load.js';
import { readOutput } from '../client/logs.js';
import { lastRecordEntry, readStepHistory } from '../client/recorder.js';
import { isWasmPath } from '../engine/engine.js';
import { shouldResumeLastAttempt, type Job } from '../model/job.js';
import { JOB_LOST_WORKERS_MAX } from '../model/limits.js';
import type { Offer, Submission } from './messages.js';

// Beyond these limits, the worker fetches the history and reads the job from its own copy.
const ENTRIES_MAX = 128;
const EVIDENCE_BYTES_MAX = 512 * 1024;
const UNSIGNED_COMMITS_MAX = 256;

export interface PreparedOffer {
  readonly offer: Offer;
  /** Jobs of one commit get the same object, so that a worker needs it only once. */
  readonly submission: Submission | null;
}

/**
 * True if a worker can start the job without reading other jobs, an answer or an attached file. A
 * lost worker may have left any of these behind.
 */
export function isSelfContained(job: Job): boolean {
  const { state, after, wake, script, isOrphaned, lost } = job;
  // A run needs the right of its trigger's owner.
  if (job.trigger !== null || job.runNumber !== null) return false;
  if ((state !== 'queued' && state !== 'waiting') || isOrphaned || lost >= JOB_LOST_WORKERS_MAX)
    return false;
  const others = Object.keys({ ...after, ...wake?.jobs });
  if (others.length > 0 || wake?.question != null || (wake?.files.length ?? 0) > 0) return false;
  return script === null || !isWasmPath(script.name);
}

/**
 * The length of the output that the job's next run appends to. A new attempt usually has none, but
 * a deleted job of the same name may have left its file.
 */
export function outputCharsAtStart(replica: Replica, job: Job): number {
  return readOutput(replica, job, job.attempt + (shouldResumeLastAttempt(job) ? 0 : 1)).length;
}

/** True if a commit has changed the job's file after its creation. An offer doesn't carry that commit. */
function isEdited({ view, history }: Replica, node: NodeId): boolean {
  const { created, touches, strong } = view.record(node);
  const first =
    created === null || strong?.created != null ? null : commitOfStamp(history, created.at);
  return [...touches].some(([log, seq]) => log !== first?.log || seq !== first.seq);
}

export class OfferMaker {
  private last: (CommitRef & { readonly submission: Submission | null }) | null = null;

  constructor(
    private readonly replica: Replica,
    private readonly ledger: Ledger,
  ) {}

  /**
   * Null if the job's state has changed since it was read, as by a late claim. The entries wouldn't
   * prove such an offer, so the worker would fetch all that it has skipped.
   */
  make(found: LoadedJob): PreparedOffer | null {
    if (hasJobStateChanged(this.replica, found)) return null;
    const { node, job, decidedAt } = found;
    const resumes = shouldResumeLastAttempt(job);
    const offer = {
      name: job.name,
      node,
      decidedAt,
      isSelfContained: isSelfContained(job) && !isEdited(this.replica, node),
      outputChars: outputCharsAtStart(this.replica, job),
      entries: null,
    };
    const entries = offer.isSelfContained ? orNull(() => this.entriesOf(found, resumes)) : null;
    if (entries === null) return { offer, submission: null };
    const { created, strong } = this.replica.view.record(node);
    if (strong?.created != null) return { offer: { ...offer, entries }, submission: null };
    const ref = created && commitOfStamp(this.replica.history, created.at);
    const submission = ref && this.submissionAt(ref);
    return { offer: submission === null ? offer : { ...offer, entries }, submission };
  }

  private entriesOf({ node }: LoadedJob, resumes: boolean): readonly Proof[] | null {
    const { replica, ledger } = this;
    const { strong } = replica.view.record(node);
    const indexes = new Set(strong?.created == null ? [] : [strong.created.index]);
    for (const { path, index } of strong?.fields.values() ?? []) {
      if (typeof path[0] === 'string') indexes.add(index);
    }
    if (resumes) {
      readStepHistory(node, lastRecordEntry(ledger, node), (index) => {
        indexes.add(index);
        const { outcome } = ledger.settled(index);
        return indexes.size <= ENTRIES_MAX && outcome.outcome === 'accepted'
          ? outcome.effects
          : null;
      });
    }
    const proofs: Proof[] = [];
    let bytes = 0;
    for (const index of indexes) {
      const proof = ledger.latestProof(index);
      // The outcome repeats the values of the entry.
      bytes += 2 * proof.entry.data.byteLength;
      if (bytes > EVIDENCE_BYTES_MAX) return null;
      proofs.push(proof);
    }
    return proofs;
  }

  private submissionAt(ref: CommitRef): Submission | null {
    if (this.last?.log !== ref.log || this.last.seq !== ref.seq)
      this.last = { ...ref, submission: this.readSubmission(ref) };
    return this.last.submission;
  }

  private readSubmission({ log, seq: firstSeq }: CommitRef): Submission | null {
    const { history, authority } = this.replica;
    const first = history.commit({ log, seq: firstSeq });
    const chain = first.header.cap === null ? null : authority.chainOf(first.header.cap);
    const { dev, epoch, prev, cap } = history.place({ log, seq: firstSeq });
    const payloads = [encodePayload(first, { prev, cap })];
    if (chain === null || payloads[0]!.byteLength > EVIDENCE_BYTES_MAX) return null;
    for (let commit = first; commit.sig === null;) {
      const next = { log, seq: firstSeq + payloads.length };
      if (payloads.length > UNSIGNED_COMMITS_MAX || history.record(next) === null) return null;
      const place = { prev: commit.id, cap: commit.header.cap };
      commit = history.commit(next);
      // The headers alone link the first commit to the signature.
      payloads.push(encodePayload({ ...commit, groups: [] }, place));
    }
    const caps = chain.filter(({ sig }) => sig !== null).map(encodeSignedCap);
    return { run: { dev, epoch, firstSeq, prev, cap, payloads }, caps };
  }
}
