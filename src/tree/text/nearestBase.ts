/** Finds the version of a worknode that a file holds or was edited from, without a trusted record. */
import { decodeText, encodeText } from '../../core/text/textForm.js';
import { bytesPerDistinctLine } from '../../crdt/diff/diff.js';
import { withFinalNewline } from '../../crdt/diff/lines.js';
import { sameHeads, sameTextOpId, type TextOpId } from '../../crdt/text/op.js';
import type { NodeId } from '../../core/model/ids.js';
import { commitKey } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { recordedOrCurrentBase, textOfBase } from './editedBase.js';
import { bodyText } from './readFile.js';
import { currentBase, fileHash, involvesStrongText } from './renderFile.js';
import { packBase, type BaseVersion, type TreeEntry } from '../snapshot/entry.js';

/** An old version's text can take seconds to compute, so only the newest are tried. */
const VERSIONS_MAX = 32;

type Heads = readonly TextOpId[];

export interface TextOnDisk {
  readonly node: NodeId;
  readonly path: string;
  readonly bytes: Uint8Array;
  /** The base that the record names; null if it has none for this worknode. */
  readonly recorded: Uint8Array | null;
  /** True if the index says that `wn` has written the current version. A backup may still lack it. */
  readonly wasUpToDate: boolean;
}

/**
 * The version whose lines differ least from the file's. If the record `isOutdated`, the newest of
 * equally near versions wins, since the next commit then makes exactly the file's text. Otherwise the
 * recorded one stays unless another is nearer. Null if it stays, or if no version is like the file.
 */
export function nearestBase(
  replica: Replica,
  { node, path, bytes, recorded, wasUpToDate }: TextOnDisk,
  isOutdated: boolean,
): Pick<TreeEntry, 'base' | 'hash'> | null {
  const decoded = decodeText(bytes);
  if (!decoded.ok) return null;
  const current = currentBase(replica, node);
  const known = recorded && recordedOrCurrentBase(replica, node, recorded);
  const render = (base: BaseVersion): string => textOfBase(replica, { node, path }, base);
  const whole = (base: BaseVersion): number => distance(render(base), decoded.text);
  const body = bodyText(path, decoded.text);
  const ofBody = (base: BaseVersion): number => distance(bodyText(path, render(base)), body);
  const ofWords = (base: BaseVersion): number => wordDistance(bodyText(path, render(base)), body);
  const entryOf = (base: BaseVersion): Pick<TreeEntry, 'base' | 'hash'> => ({
    base: packBase(base),
    hash: fileHash(encodeText(render(base), base.form)),
  });
  if (wasUpToDate && known === null) return entryOf(current);
  // By lines, an edit of the newest line looks like an addition to the version before.
  if (wasUpToDate && known !== null && ofWords(current) < ofWords(known)) return entryOf(current);
  const later = laterVersions(replica, node, known?.heads ?? [], current.heads);
  // A version may be nearer only because it lacks lines that the user has removed, too. Its new lines
  // would then count as removed, although the file never had them.
  const removed =
    known === null ? new Set<string>() : linesOnlyIn(bodyText(path, render(known)), body);
  const ofRest = (base: BaseVersion): number =>
    distance(bodyText(path, render(base)), body, removed);
  const nearest = leastBy(
    later.map((heads) => ({ ...current, heads })),
    ofRest,
  );
  if (known === null) return whole(nearest) < distance('', decoded.text) ? entryOf(nearest) : null;
  const gain = ofRest(known) - ofRest(nearest) || ofBody(known) - ofBody(nearest);
  if (gain > 0) return entryOf(nearest);
  if (!isOutdated) return null;
  const text = gain === 0 ? nearest : { ...nearest, heads: known.heads };
  return entryOf(leastBy([text, { ...text, fields: known.fields }], whole));
}

/** The versions after `known` that a file can have held, the newest first. */
function laterVersions(replica: Replica, node: NodeId, known: Heads, current: Heads): Heads[] {
  const { document } = replica.view.record(node);
  if (document === null || sameHeads(known, current) || involvesStrongText(replica, node, known))
    return [current];
  const lastOfCommit = new Map<string, number>();
  let versions: Heads[] = [];
  let frontier: Heads = [];
  for (const { log, seq, index, base } of replica.fold.documents.ops(node, document)) {
    const op = { log, seq, index };
    lastOfCommit.set(commitKey(op), index);
    frontier = [...frontier.filter((head) => !base.some((each) => sameTextOpId(each, head))), op];
    if (known.some((head) => sameTextOpId(head, op))) versions = [];
    versions.push(frontier);
    // The author's own file didn't have the concurrent edits yet.
    if (frontier.length > 1) versions.push([op]);
  }
  // No file had the text in the middle of a commit, and an op can't name it as its base.
  const endsCommit = (op: TextOpId): boolean => lastOfCommit.get(commitKey(op)) === op.index;
  const earlier = versions.filter(
    (each) => each.every(endsCommit) && !sameHeads(each, current) && !sameHeads(each, known),
  );
  return [current, ...earlier.slice(-VERSIONS_MAX).reverse()];
}

/** The bytes of the words that only one of two texts has. */
export function wordDistance(one: string, other: string): number {
  return distance(one.replace(/\s+/g, '\n'), other.replace(/\s+/g, '\n'));
}

const linesOf = (text: string) => bytesPerDistinctLine(text && withFinalNewline(text));

/** The bytes of the lines that only one of two texts has. */
function distance(one: string, other: string, ignored?: ReadonlySet<string>): number {
  const [a, b] = [linesOf(one), linesOf(other)];
  let bytes = 0;
  for (const line of new Set([...a.keys(), ...b.keys()]))
    if (ignored?.has(line) !== true) bytes += Math.abs(a.of(line) - b.of(line));
  return bytes;
}

function linesOnlyIn(one: string, other: string): ReadonlySet<string> {
  const others = linesOf(other);
  return new Set([...linesOf(one).keys()].filter((line) => others.of(line) === 0));
}

/** The first of the items with the least cost. */
function leastBy<T>(items: readonly T[], cost: (item: T) => number): T {
  const costs = items.map(cost);
  return items[costs.indexOf(Math.min(...costs))]!;
}
