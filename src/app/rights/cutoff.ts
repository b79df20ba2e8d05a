/** Turns the value of `--since` into the commits that a revocation leaves valid. */
import type { SignedCap } from '../../caps/cap.js';
import {
  joinHints,
  nextStepOf,
  nullOn,
  rethrowIfBug,
  withHint,
  WnError,
} from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { hlcMs, type Hlc } from '../../core/model/hlc.js';
import type { LogId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { frontierArrivedBy } from '../../repo/arrivals.js';
import { frontierAtTime, type Frontier } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { capsEverGranted } from '../results/capabilities.js';
import { resolveRevisionSince, type Revision } from '../results/revision.js';
import type { Context } from '../workspace/context.js';
import { explainRemoteRevision } from '../workspace/remoteNotice.js';
import { CapHolderLookup } from './holders.js';
import { WITHOUT_SINCE_HINT, type RevocationCutoff } from './revoke.js';
import { mergeBases } from '../../consensus/strong/basis.js';

/**
 * Call this before the fetch, and the returned function after it. So `@` and a tag mean what the
 * user has seen, whatever a thief has sent since. Throws `usage` or `not_found`.
 */
export async function prepareCutoff(
  context: Context,
  replica: Replica,
  rev: string,
): Promise<(rights: readonly SignedCap[]) => Promise<RevocationCutoff>> {
  const nowMs = context.clock.wallMs();
  const resolve = (): Promise<Revision> =>
    resolveRevisionSince(replica, rev, nowMs).catch(refuseCutoff);
  const known = await resolve().catch(nullOn('not_found'));
  if (known !== null) await explainRemoteRevision(context, known);
  const arrivedMs = Math.min(nowMs, hlcMs(known?.time ?? 0n));
  const arrived = await frontierArrivedBy(replica, arrivedMs);
  return async (rights) => {
    const revision = known ?? (await resolve());
    const { frontier, time } = revision;
    if (!isTime(revision)) return { frontier, time };
    // The only time that needs the fetch is that of a strong commit.
    const here = known === null ? await frontierArrivedBy(replica, hlcMs(time)) : arrived;
    return { frontier: seenBy(replica, time, here, rights), time };
  };
}

/** A stolen device must not stay in while its owner looks for the right revision. */
function refuseCutoff(thrown: unknown): never {
  const error = rethrowIfBug(thrown);
  const hint = nextStepOf(error) ?? say`see ${wn('log')}`;
  throw withHint(error, joinHints(WITHOUT_SINCE_HINT, say`for --since, ${hint}`));
}

function isTime({ commit, tag, isByPosition }: Revision): boolean {
  return commit === null && tag === undefined && isByPosition !== true;
}

/**
 * The commits to keep with `--since TIME`: those that had arrived here by then, and those that
 * other devices had seen by then. A thief can set the clock back. So this doesn't trust the stamps
 * of devices whose rights end now. Nor does it trust devices that were unknown here then, if the
 * roster has got them since, or if they joined with the same ticket, which the thief may have found.
 */
function seenBy(
  replica: Replica,
  time: Hlc,
  arrived: Frontier,
  rights: readonly SignedCap[],
): Frontier {
  const { authority, device, history } = replica;
  const holders = new CapHolderLookup(replica);
  const ending = new Set(rights.map(({ id }) => id));
  const tickets = new Set(
    rights.flatMap(({ cap }) => (holders.kindOf(cap.iss) === 'ticket' ? [cap.prf] : [])),
  );
  const isBelieved = (log: LogId): boolean => {
    const dev = history.log(log)?.dev ?? '';
    const links = capsEverGranted(replica, dev).flatMap(({ id }) => authority.chainOf(id) ?? []);
    const isNew = ({ id, cap }: SignedCap): boolean =>
      tickets.has(id) || (authority.roster.key(cap.aud)?.addedMs ?? 0) > hlcMs(time);
    const isSuspect = (link: SignedCap): boolean =>
      ending.has(link.id) || (!arrived.has(log) && isNew(link));
    return dev === device || !links.some(isSuspect);
  };
  const seenByOthers = [...frontierAtTime(history, time)]
    .filter(([log]) => isBelieved(log))
    .map(([log, seq]) => history.frontierOf({ log, seq }));
  const seen = mergeBases([arrived, ...seenByOthers]);
  if (seen.size > 0) return seen;
  // Before the workspace began, there was no work to keep.
  const genesis = history.find(replica.ws);
  if (genesis !== null && time < history.lastTimeOf(genesis)) return history.frontierOf(genesis);
  throw new WnError('not_found', 'this copy doesn’t know which commits it had at that time', {
    hint: say`${WITHOUT_SINCE_HINT}; for --since, name a commit instead (${wn('log')})`,
  });
}
