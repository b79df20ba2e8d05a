/**
 * Sends writes to the group, for strong commits and for commits under a claim. Each write is
 * guarded, so that the group accepts it only if its author had seen the write before it. A change
 * that only counts or adds is planned and sent again if somebody else was faster.
 */
import type { SettledEntry } from '../../consensus/ledger/ledgerIndex.js';
import { isLowering, numberWritesIn, withCountedFields } from '../../consensus/strong/draws.js';
import type { Action, Expectation, SignedRequest } from '../../consensus/strong/types.js';
import { WnError, safeAndNext } from '../../core/errors.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import type { StrongWrite } from '../../core/model/strong.js';
import { retry } from '../../core/retry.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { pathKey } from '../../crdt/registry.js';
import type { Replica } from '../../repo/replica.js';
import type { StrongDraft } from '../../tree/commit/strongDraft.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import type { ConsensusClient } from '../group/client.js';
import {
  sendStrongRequest,
  type AcceptedRequest,
  type StrongRequestOptions,
} from '../group/send.js';
import { warnEvenIfQuiet } from '../workspace/context.js';
import {
  expectationHolds,
  expectFieldsUnchanged,
  expectMarksUnchanged,
  failedExpectationText,
  isFailedExpectation,
  mergeExpectations,
  withValueOfFailedField,
} from './expectations.js';
import { confirmLowering } from './lowerNumbers.js';
import { marksFor, requireMarksAllowed } from './marking.js';

export interface GuardedWrites {
  /** The writes and their marks. */
  readonly actions: readonly Action[];
  readonly expects: readonly Expectation[];
  /** The expectations of relative writes. If only these fail, the change can be planned again. */
  readonly relative: ReadonlySet<Expectation>;
}

/**
 * Adds expectations and marks to writes. Call it right after the plan: what arrives later must not
 * count as seen. `given` replaces the automatic expectations about the same fields. Throws
 * `denied` or `too_large` if the writes can't have their marks.
 */
export function guardWrites(
  replica: Replica,
  draft: Pick<StrongDraft, 'isMade' | 'isRelative' | 'seenBy'>,
  writes: readonly StrongWrite[],
  given: readonly Expectation[] = [],
): GuardedWrites {
  const old = writes.filter((write) => write.action !== 'create' && !draft.isMade(write.node));
  const marked = old.filter((write) => !('path' in write) || write.path[0] !== ATTRIBUTE.name);
  const expectsOf = (write: StrongWrite): readonly Expectation[] => [
    ...expectFieldsUnchanged(replica, write),
    ...(marked.includes(write) ? expectMarksUnchanged(replica, write) : []),
  ];
  const isRelative = (write: StrongWrite): boolean => 'path' in write && draft.isRelative(write);
  const relative = old.filter(isRelative).flatMap(expectsOf);
  const absolute = old.filter((write) => !isRelative(write)).flatMap(expectsOf);
  const marks = marksFor(replica, marked, draft);
  const actions = [...writes, ...marks];
  // The log has no earlier number for a field's first write, so a step down would look like a draw.
  const counted = numberWritesIn(old.filter(isRelative)).filter(
    ({ node, path, value }) =>
      replica.view.record(node).strong?.fields.has(pathKey(path)) === true ||
      !isLowering(replica.view.fields(node).get(path.join('.'))?.value ?? 0, value),
  );
  const expects = withCountedFields(mergeExpectations(given, [...absolute, ...relative]), counted);
  if (marks.length > 0)
    requireMarksAllowed(replica, marked, Math.max(actions.length, expects.length));
  return { actions, expects, relative: new Set(relative) };
}

export interface WritesRequest extends StrongRequestOptions, Pick<GuardedWrites, 'relative'> {
  /** Set if the user hasn't typed the values, and may not know that a number goes back. */
  readonly warnsOfAnyNumber?: boolean;
}

/** A rejection that only says that somebody else counted or added first. */
export class OvertakenError extends WnError {}

/**
 * Like `sendStrongRequest`. A rejection names the field whose expectation failed, or else what
 * `about` says. Asks or warns if a counter goes back.
 */
export async function sendWrites(
  group: ConsensusClient,
  { relative, about, warnsOfAnyNumber = false, ...request }: WritesRequest,
  timeoutMs: number,
): Promise<AcceptedRequest> {
  const { replica } = group.repository;
  let rejected: SignedRequest | undefined;
  const describe = (settled: SettledEntry, signed: SignedRequest): string => {
    if (isFailedExpectation(settled)) rejected = signed;
    if (typeof about !== 'string') return about(settled, signed);
    return failedExpectationText(replica, signed, settled) ?? about;
  };
  const warnings = await confirmLowering(group, request.actions, warnsOfAnyNumber);
  try {
    const accepted = await sendStrongRequest(group, { ...request, about: describe }, timeoutMs);
    // A script goes on after exit code 0.
    for (const text of warnings) await warnEvenIfQuiet(group.context, text);
    return accepted;
  } catch (thrown) {
    if (!(thrown instanceof WnError) || rejected === undefined) throw thrown;
    const error = withValueOfFailedField(replica, rejected, thrown);
    const failed = request.expects?.filter((each) => !expectationHolds(replica, each)) ?? [];
    if (relative.size === 0 || !failed.every((each) => relative.has(each))) throw error;
    const hint = safeAndNext(
      'nothing was changed, because others were faster each time',
      'run it again',
    );
    throw new OvertakenError(error.code, error.message, { hint, details: error.details });
  }
}

/** Each lost race is somebody else's success, so this many callers at once all get their turn. */
const RACES_MAX = 200;

/**
 * Repeats `attempt` while it loses races in `sendWrites`. The group has certainly rejected those
 * requests. After an unknown outcome nothing is repeated, since that could count twice.
 */
export function retryLostRaces<T>(
  { ports }: { readonly ports: Pick<Replica['ports'], 'clock' | 'rng'> },
  attempt: () => Promise<T>,
): Promise<T> {
  const policy = {
    backOff: { firstMs: 5, maxMs: 1_000 },
    retriesMax: RACES_MAX,
    retryIf: (error: WnError) => error instanceof OvertakenError,
  };
  return retry(ports, policy, attempt);
}

/**
 * The error of a change under a claim whose ordinary commit is made, but whose fields aren't written.
 * Turns the group's refusal into `partly`, because its own code would tell a script that nothing was
 * changed, and a repeated `n++` would count twice. An unknown outcome stays as it is.
 */
export function fieldsNotWrittenError(
  { view }: Replica,
  actions: readonly Action[],
  error: unknown,
): unknown {
  if (!(error instanceof WnError) || error.code === 'unknown_outcome') return error;
  const writes = actions.flatMap((action) =>
    action.action === 'set' && typeof action.path[0] === 'string' ? [action] : [],
  );
  const [first] = writes;
  if (first === undefined) return error;
  const fields = writes.map(({ path }) => path.join('.'));
  const file = workspacePath(lastKnownPath(view, first.node));
  const next =
    error.code === 'fenced'
      ? say`the next holder may have begun without the commit; to send it anyway: ${wn('sync', { token: null })}`
      : say`to write only what is missing: ${wn('set', [file, 'FIELD=VALUE'], { token: 'TOKEN' })}`;
  return new WnError('partly', `committed all but ${fields.join(', ')}: ${error.message}`, {
    hint: say`don’t repeat the command; ${next}`,
    details: { ...error.details, notWritten: fields },
    cause: error,
  });
}
