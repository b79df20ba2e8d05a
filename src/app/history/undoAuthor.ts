/** `wn undo --author`: takes back an author's work of a period, and says what changes and what stays. */
import { whyOpDenied } from '../../caps/verdict.js';
import { WnError } from '../../core/errors.js';
import { showId, type NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type Op } from '../../core/model/op.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';
import type { Moment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import { undoPeriod } from '../../tree/history/undoPeriod.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { joinPath } from '../../tree/paths/names.js';
import { fetchRevivedBlobs } from '../remotes/oldVersions.js';
import { devicesOfAuthor } from '../results/authorNames.js';
import { deviceIdAndName, type DeviceIdAndName } from '../results/authorship.js';
import {
  commitResult,
  notUndonePartResult,
  type CommitCommandResult,
  type NotUndonePartResult,
} from '../results/committed.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { partlyIf, type Outcome } from '../workspace/outcome.js';

export interface UndoAuthorOptions {
  readonly author: string;
  readonly since: Moment;
  readonly until: Moment | undefined;
  readonly dryRun: boolean;
}

/** What an undo does to one file or folder. */
export interface UndoneFile {
  /** The path after the undo. */
  readonly path: string;
  readonly change: 'restored' | 'deleted' | 'moved' | 'modified';
  readonly from?: string;
  /** `content`, `mode`, `line ends`, and the names of fields. */
  readonly parts: readonly string[];
}

export interface UndoAuthorResult extends CommitCommandResult {
  readonly dryRun: boolean;
  /** The author's commits of the period, oldest first, and the devices that made them. */
  readonly commits: readonly string[];
  readonly devices: readonly DeviceIdAndName[];
  readonly changes: readonly UndoneFile[];
  readonly notUndone: readonly NotUndonePartResult[];
}

/** Exit code 3 if a part stays, also in a dry run. Throws `not_found` if the period has no work. */
export async function undoAuthor(
  context: Context,
  repository: Repository,
  work: WorkCopy,
  { author, since, until, dryRun }: UndoAuthorOptions,
): Promise<Outcome<UndoAuthorResult>> {
  const { replica } = repository;
  const period = { author, devices: devicesOfAuthor(replica, author), since, until };
  const describe = (ops: readonly Op[]) => describeOps(replica, ops);
  const undone = await undoPeriod(work, period, {
    dryRun,
    describe,
    whyRefused: deniedTest(replica),
  });
  if (undone.changes.length + undone.notUndone.length === 0) {
    throw new WnError('not_found', `${author} changed no file in that period`, {
      safe: 'nothing was changed',
      hint: say`fetch newer commits with ${wn('sync')}, or see: ${wn('log', { author })}`,
    });
  }
  if (undone.commit !== null) await fetchRevivedBlobs(context, repository);

  const result: UndoAuthorResult = {
    ...commitResult(undone),
    dryRun,
    commits: undone.changes.map(showId),
    devices: undone.devices.map((device) => deviceIdAndName(replica, device)),
    changes: [...undone.plan.values()].sort((a, b) => (a.path < b.path ? -1 : 1)),
    notUndone: [
      ...undone.notUndone.map(notUndonePartResult),
      ...(dryRun ? [] : lackingContent(replica, undone.plan)),
    ],
  };
  if (result.notUndone.length > 0) {
    const message = dryRun
      ? 'the parts marked with ! would stay as they are'
      : 'the parts marked with ! stay as they are; the rest is taken back';
    return partlyIf(result, message);
  }
  if (result.unwritten === undefined) return result;
  return partlyIf(result, 'some files can’t be written out here yet');
}

/** A device without any right to change files gets the usual error instead. */
function deniedTest({ author, authority }: Replica): (op: Op) => string | null {
  const { held, mayChange } = author;
  const lookup = { ws: authority.ws, creationChainOf: authority.creationChainOf.bind(authority) };
  return (op) =>
    !mayChange || held.some(({ cap }) => whyOpDenied(cap, op, lookup) === null)
      ? null
      : 'this device lacks the right to change it back';
}

/** Files whose old version is current again, but whose chunks no remote has supplied. */
function lackingContent(
  replica: Replica,
  files: ReadonlyMap<NodeId, UndoneFile>,
): readonly NotUndonePartResult[] {
  const { view } = replica;
  const omitted = new OmittedFolders(replica);
  const why = say`the undo is committed, but the old content isn’t on this device; run ${wn('sync')} with a copy that has it`;
  return [...files].flatMap(([node, { path, change }]) => {
    const blob = change === 'deleted' || omitted.hasNode(node) ? null : view.blobOf(node);
    return blob === null || view.holdsBlob(blob) ? [] : [{ path, why }];
  });
}

function describeOps({ view }: Replica, ops: readonly Op[]): ReadonlyMap<NodeId, UndoneFile> {
  const moves = new Map(ops.flatMap((op) => (op.op === 'place' ? [[op.node, op] as const] : [])));
  const pathAfter = (node: NodeId): string => {
    const place = node === view.root ? null : (moves.get(node) ?? view.record(node).placed);
    return place === null ? '' : joinPath(pathAfter(place.parent), place.name);
  };
  const files = new Map<NodeId, UndoneFile>();
  for (const [node, own] of Map.groupBy(ops, (op) => ('node' in op ? op.node : ''))) {
    const has = (kind: Op['op']): boolean => own.some(({ op }) => op === kind);
    const from = lastKnownPath(view, node);
    const parts = [...new Set(own.flatMap(partOf))];
    if (has('delete')) files.set(node, { path: from, change: 'deleted', parts: [] });
    else if (has('revive')) files.set(node, { path: pathAfter(node), change: 'restored', parts });
    else if (has('place')) files.set(node, { path: pathAfter(node), change: 'moved', from, parts });
    else files.set(node, { path: pathAfter(node), change: 'modified', parts });
  }
  return files;
}

const ATTRIBUTE_PARTS = new Map<number | undefined, string>([
  [ATTRIBUTE.executable, 'mode'],
  [ATTRIBUTE.private, 'mode'],
  [ATTRIBUTE.eol, 'line ends'],
]);

function partOf(op: Op): readonly string[] {
  if (op.op !== 'field') return op.op === 'text' ? ['content'] : [];
  const [name] = op.path;
  return [typeof name === 'string' ? op.path.join('.') : (ATTRIBUTE_PARTS.get(name) ?? 'content')];
}
