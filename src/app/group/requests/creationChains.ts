/**
 * Proves where a worknode was created, to a verifier without the workspace's data. The proof lists
 * the inputs of the hashes that give the ids of the worknode and its folders.
 */
import { say } from '../../../core/phrase.js';
import { wn } from '../../../core/hints/commandLine.js';
import { STRONG_ACTIONS_MAX } from '../../../consensus/limits.js';
import { requestOfEntry } from '../../../consensus/purge/eraseLedger.js';
import { standInOfEntry } from '../../../consensus/strong/standIn.js';
import { assert, WnError } from '../../../core/errors.js';
import { stampTime } from '../../../core/model/hlc.js';
import { nodeId, type NodeId } from '../../../core/model/ids.js';
import type { Ledger } from '../../../consensus/ledger/ledger.js';
import type { CreationStep } from '../../../consensus/strong/types.js';
import { opAt, type StrongCreate } from '../../../repo/fold/api.js';
import { commitOfStamp } from '../../../repo/history/api.js';
import type { Replica } from '../../../repo/replica.js';

/**
 * Caches the hash inputs of each worknode's id. They never change, and a worker needs them for
 * every request about a job.
 */
export type CreationStepCache = Map<NodeId, CreationStep>;
const CACHED_MAX = 10_000;

/** The steps from the root's child down to the worknode. Empty for the root. Throws `not_found`. */
export function creationSteps(
  replica: Replica,
  ledger: Ledger,
  node: NodeId,
  cache: CreationStepCache,
): readonly CreationStep[] {
  const chain = replica.authority.creationChainOf(node);
  if (chain === null) {
    throw new WnError('not_found', 'this copy doesn’t know yet in which folder that was made', {
      safe: 'nothing was changed',
      hint: say`first fetch the rest of the history: ${wn('pull')}`,
    });
  }
  if (cache.size >= CACHED_MAX) cache.clear();
  return chain
    .slice(1)
    .map((id) => cache.getOrInsertComputed(id, () => findStep(replica, ledger, id)));
}

function findStep(replica: Replica, ledger: Ledger, node: NodeId): CreationStep {
  const made = replica.view.record(node).strong?.created ?? null;
  const step = made === null ? inCommits(replica, node) : inLedger(ledger, node, made);
  assert(step !== null, `neither a commit nor the ledger creates worknode ${node}`);
  return step;
}

/** Also finds worknodes whose commit has no effect, because an adopted worknode keeps its id. */
function inCommits({ view, history, fold }: Replica, node: NodeId): CreationStep | null {
  const { created } = view.record(node);
  const ref = created === null ? null : commitOfStamp(history, created.at);
  if (created === null || ref === null) return null;
  const commit = history.commit(ref);
  const { dev: device, hlc } = commit.header;
  const made = opAt(commit, fold.groups.of(commit), Number(stampTime(created.at) - hlc));
  return made === null ? null : { device, salt: made.group.salt, index: made.indexInGroup };
}

function inLedger(ledger: Ledger, node: NodeId, made: StrongCreate): CreationStep | null {
  const [entry] = ledger.entries(made.index, made.index + 1, Infinity);
  const salt = entry && (standInOfEntry(entry) ?? requestOfEntry(entry))?.nonce;
  if (salt === undefined) return null;
  // A stand-in has no actions, so the position of the create is found by its hash.
  for (let index = 0; index < STRONG_ACTIONS_MAX; index++) {
    if (nodeId(made.author, salt, index, made.parent) === node)
      return { device: made.author, salt, index };
  }
  return null;
}
