/**
 * Reads a job from the signed commit and entries in its offer, for a copy that lacks them. It
 * accepts only the plain case, in which each writer cited a capability with `execute`. For any other
 * offer the worker fetches the history, and `client/load.ts` decides.
 */
import { findCap, verifyChain, withExtraCaps } from '../../caps/attenuate.js';
import { capPermits, whyHolderMayNotUse } from '../../caps/verdict.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { decodeCapsOrNull, type CitedCap } from '../../consensus/strong/authority.js';
import { decodeEntryData } from '../../consensus/strong/entry.js';
import { createdNodeId, parseSignedRequest } from '../../consensus/strong/request.js';
import type { Action, Effect, Expectation, Proof, Request } from '../../consensus/strong/types.js';
import type { Canonical } from '../../core/encoding/canonical.js';
import { asValue, type Value } from '../../core/encoding/value.js';
import { orNull, WnError } from '../../core/errors.js';
import {
  checkCommit,
  stampedOps,
  verifyCommit,
  type Commit,
  type StampedOp,
} from '../../core/model/commit.js';
import { decodePayload } from '../../core/model/frame.js';
import { hlcMs } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type FieldPath } from '../../core/model/op.js';
import { register } from '../../crdt/register.js';
import { nodeAffectedByOp } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import { toFieldValue } from '../../tree/fields/field.js';
import type { UnfetchedNode } from '../../app/group/requests/unfetched.js';
import {
  jobFromFields,
  jobPath,
  JOB_EXTENSION,
  PROGRESS_FIELDS,
  type LoadedJob,
} from '../client/load.js';
import { JOB_SPEC_FIELD } from '../../core/model/jobFiles.js';
import { isJobsFolder } from '../../tree/history/jobRecords.js';
import { unpackScript } from '../client/program.js';
import { readStepHistory, type StoredStepHistory } from '../client/recorder.js';
import { expectLastWrite } from '../client/transitions.js';
import type { Submission } from '../dispatch/messages.js';
import type { Program } from '../engine/engine.js';
import { JOBS_FOLDER, shouldResumeLastAttempt } from '../model/job.js';
import { isSelfContained } from '../dispatch/makeOffer.js';
import type { ReceivedOffer } from './leaderConnection.js';
import { isCertified } from './leaderRequests.js';

/** What a worker would otherwise read from its copy to run a job. */
export interface OfferedParts extends UnfetchedNode {
  /** The fields that the job's file shows. Null means unset. */
  readonly fields: ReadonlyMap<string, Value>;
  /** Null for a command. */
  readonly program: Program | null;
  /** Null unless a script resumes. */
  readonly record: StoredStepHistory | null;
  /** Conditions for the claim. With them, the group confirms that the offer left nothing out. */
  readonly expects: readonly Expectation[];
}

export interface JobToStart extends LoadedJob {
  /** Set if this copy lacks the job, or its newest state. */
  readonly offered?: OfferedParts;
}

type FieldKey = FieldPath[number];

/** A job's file as its submitter created it. */
interface Creation extends UnfetchedNode {
  readonly name: string;
  readonly author: CitedCap;
  readonly timeMs: number;
  readonly fields: Map<FieldKey, Canonical | undefined>;
}

interface SignedEntry {
  readonly index: number;
  readonly timeMs: number;
  readonly request: Request;
}

/** The commit of a submission, whose signature is valid. */
interface SignedCommit {
  readonly commit: Commit;
  readonly author: CitedCap;
  readonly ops: readonly StampedOp[];
}

export class OfferChecker {
  /**
   * A commit is kept from its second use on. In a fleet, a worker gets only one job of each, and the
   * others would burden the garbage collector for as long as that job runs.
   */
  private readonly commits = new WeakMap<Submission, SignedCommit | null>();

  constructor(private readonly replica: Replica) {}

  /** Null if the offer doesn't prove that the job may run. */
  read(ledger: Ledger, offer: ReceivedOffer): JobToStart | null {
    const { entries } = offer;
    return entries && orNull(() => this.readOrThrow(ledger, offer, entries));
  }

  private readOrThrow(ledger: Ledger, offer: ReceivedOffer, proofs: readonly Proof[]): JobToStart {
    const { replica } = this;
    const { node, name, submission } = offer;
    const nowMs = replica.ports.clock.wallMs();
    const entries = proofs
      .map((proof) => signedEntry(ledger, proof, node))
      .sort((a, b) => a.index - b.index);
    const creation =
      (entries[0] && creationInEntry(entries[0], node)) ??
      (submission && creationInCommit(this.commitOf(submission), node, name));
    check(creation != null && `${JOBS_FOLDER}/${creation.name}` === jobPath(name));
    check(isJobsFolder(replica, creation.parent));
    const chain = [replica.root, creation.parent, node];
    check(mayExecute(replica, creation.author, chain, nowMs));
    const fields = new Map(creation.fields);
    const lastWrites = new Map<FieldKey, number>();
    for (const { index, timeMs, request } of entries) {
      check(mayExecute(replica, authorOf(request), chain, timeMs));
      for (const { path, value } of writesTo(node, request)) {
        // Only the submitter says what the job runs.
        if (path[0] !== JOB_SPEC_FIELD && path[0] !== ATTRIBUTE.program)
          fields.set(path[0]!, value);
        lastWrites.set(path[0]!, index);
      }
    }
    const job = jobFromFields(node, name, creation.timeMs, (key) => {
      const value = fields.get(key);
      return value === undefined ? null : toFieldValue(asValue(value));
    });
    check(job !== null && isSelfContained(job));
    const resumes = shouldResumeLastAttempt(job);
    const record = resumes
      ? recordIn(entries, node, lastWrites.get(ATTRIBUTE.record) ?? null)
      : null;
    const guarded =
      lastWrites.size === 0 ? [] : [...PROGRESS_FIELDS, ...(resumes ? [ATTRIBUTE.record] : [])];
    const expects = guarded.map((key) => expectLastWrite(node, [key], lastWrites.get(key) ?? null));
    const program = job.script && unpackScript(creation.fields.get(ATTRIBUTE.program), job.script);
    const { parent, step, basis } = creation;
    return {
      ...{ node, path: jobPath(name), job, refusal: null, readMs: nowMs },
      decidedAt: lastWrites.get('state') ?? null,
      offered: { parent, step, basis, fields: namedFields(fields), program, record, expects },
    };
  }

  private commitOf(submission: Submission): SignedCommit {
    const signed = this.commits.get(submission) ?? signedCommit(this.replica, submission);
    this.commits.set(submission, this.commits.has(submission) ? signed : null);
    return signed;
  }
}

function namedFields(fields: Creation['fields']): ReadonlyMap<string, Value> {
  const named = new Map<string, Value>();
  for (const [key, value] of fields)
    if (typeof key === 'string') named.set(key, asValue(value ?? null));
  return named;
}

function check(holds: boolean): asserts holds {
  if (!holds) throw new WnError('invalid', 'an offer that doesn’t prove its job');
}

function mayExecute(
  { authority }: Replica,
  { device, cap, caps }: CitedCap,
  creationChain: readonly NodeId[],
  atMs: number,
): boolean {
  const lookup = withExtraCaps(authority, decodeCapsOrNull(caps) ?? []);
  const leaf = findCap(cap, lookup);
  if (leaf?.known !== true || whyHolderMayNotUse(leaf, device, atMs) !== null) return false;
  const verified = verifyChain(leaf, lookup);
  if (!verified.ok || authority.isRevoked(verified.chain, null)) return false;
  return capPermits(leaf.cap, 'execute', creationChain);
}

function signedCommit({ ws }: Replica, { run, caps }: Submission): SignedCommit {
  const { dev, epoch, firstSeq, payloads } = run;
  const commits: Commit[] = [];
  for (const [at, payload] of payloads.entries()) {
    const before = commits.at(-1);
    const { prev, cap } = before === undefined ? run : { prev: before.id, cap: before.header.cap };
    commits.push(decodePayload(payload, { ws, dev, epoch, seq: firstSeq + at, prev, cap }));
  }
  const [commit] = commits;
  check(commit?.header.cap != null && commit.header.ws === ws && verifyCommit(commits.at(-1)!));
  const author = { device: dev, cap: commit.header.cap, caps };
  return { commit, author, ops: stampedOps(commit, checkCommit(commit)) };
}

function creationInCommit(
  { commit, author, ops }: SignedCommit,
  node: NodeId,
  job: string,
): Creation | null {
  let creation: Creation | null = null;
  for (const stamped of ops) {
    const { op, salt, index, time } = stamped;
    if (op.op === 'create' && op.type === 'file') {
      // The name comes first, because an id costs a hash.
      if (op.name !== job + JOB_EXTENSION || nodeAffectedByOp(commit, stamped) !== node) continue;
      creation = {
        ...{ name: op.name, parent: op.parent, author, timeMs: hlcMs(time), fields: new Map() },
        step: { device: author.device, salt, index },
        basis: new Map([[commit.log, commit.header.seq]]),
      };
    } else if (
      op.op === 'field' &&
      op.node === node &&
      op.type === register.number &&
      op.path.length === 1
    ) {
      creation?.fields.set(op.path[0]!, register.decode(op.arg, commit.log).value);
    }
  }
  return creation;
}

/** The values come from the request that its author signed, never from the voters' outcome. */
function signedEntry(ledger: Ledger, proof: Proof, node: NodeId): SignedEntry {
  const { entry, outcome } = proof;
  check(isCertified(ledger, proof) && outcome.outcome === 'accepted');
  check(outcome.effects.some((effect) => effect.effect === 'set' && effect.node === node));
  const { timeMs, signed } = decodeEntryData(entry.data);
  const { request, isSigned } = parseSignedRequest(signed);
  check(request !== null && isSigned);
  return { index: entry.index, timeMs, request };
}

function authorOf({ author, cap, caps }: Request): CitedCap {
  return { device: author, cap, caps };
}

function writesTo(
  node: NodeId,
  { actions }: Request,
): readonly Extract<Action, { readonly action: 'set' }>[] {
  return actions.flatMap((action) =>
    action.action === 'set' && action.node === node && action.path.length === 1 ? [action] : [],
  );
}

/** A job with a key is created by an entry. */
function creationInEntry({ request, timeMs }: SignedEntry, node: NodeId): Creation | null {
  for (const [index, action] of request.actions.entries()) {
    if (action.action !== 'create' || createdNodeId(request, index, action.parent) !== node)
      continue;
    return {
      ...{ name: action.name, parent: action.parent, author: authorOf(request), timeMs },
      step: { device: request.author, salt: request.nonce, index },
      basis: new Map(),
      fields: new Map(writesTo(node, request).map(({ path, value }) => [path[0]!, value])),
    };
  }
  return null;
}

function recordIn(
  entries: readonly SignedEntry[],
  node: NodeId,
  last: number | null,
): StoredStepHistory {
  return readStepHistory(node, last, (index) => {
    const request = entries.find((entry) => entry.index === index)?.request;
    return request === undefined
      ? null
      : writesTo(node, request).map((write): Effect => ({ ...write, effect: 'set' }));
  });
}
