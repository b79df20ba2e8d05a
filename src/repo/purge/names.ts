/**
 * The names and paths that purged worknodes have ever had. A file is often renamed or deleted before
 * its purge, and notes from that time have the earlier path. They are never stored.
 */
import { decodeGroup, type Commit } from '../../core/model/commit.js';
import { nodeId, type NodeId } from '../../core/model/ids.js';
import { PURGED_NAME } from '../../core/model/purge.js';
import { storedCommits } from './chunks.js';
import type { PurgeState } from './state.js';

export interface PurgedNames {
  /** True if the text has one of the names, but not only as a part of a longer word. */
  areIn(text: string): boolean;
  hasPath(path: string): boolean;
}

interface Placement {
  readonly node: NodeId;
  readonly parent: NodeId;
  readonly name: string;
}

export function namesOfPaths(paths: readonly string[]): PurgedNames {
  const all = new Set(paths);
  const names = paths.map((path) => path.slice(path.lastIndexOf('/') + 1));
  return { areIn: finderOf(names), hasPath: (path) => all.has(path) };
}

/** Call this before the logs and the ledger are erased. Reads the whole history. */
export async function namesInHistory(
  replica: PurgeState,
  root: NodeId,
  purged: ReadonlySet<NodeId> = replica.purges.scope.nodes,
): Promise<PurgedNames> {
  const { genesis, history, ports } = replica;
  /** By parent and name, each worknode that was ever there. */
  const children = new Map<string, Set<NodeId>>();
  const names = new Set<string>();
  const add = ({ node, parent, name }: Placement): void => {
    children.getOrInsertComputed(`${parent}/${name}`, () => new Set()).add(node);
    if (purged.has(node) && name !== PURGED_NAME) names.add(name);
  };
  for (const commit of storedCommits(history)) for (const each of placementsIn(commit)) add(each);
  for (const { effects } of genesis === null ? [] : (await ports.strong(0, genesis)).changes)
    for (const each of effects) if (each.effect === 'created') add(each);
  const hasPath = (path: string): boolean => {
    let nodes = [root];
    for (const name of path.split('/'))
      nodes = [...new Set(nodes.flatMap((node) => [...(children.get(`${node}/${name}`) ?? [])]))];
    return nodes.some((node) => purged.has(node));
  };
  return { areIn: finderOf([...names]), hasPath };
}

/** Reads the stored groups, since the fold already hides the purged names. */
function* placementsIn({ header, groups }: Commit): Iterable<Placement> {
  for (const [index, bytes] of groups.entries()) {
    if (bytes === null || header.groups[index]?.form !== 'plain') continue;
    const { salt, ops } = decodeGroup(bytes);
    for (const [at, op] of ops.entries()) {
      if (op.op === 'place') yield op;
      if (op.op === 'create') yield { ...op, node: nodeId(header.dev, salt, at, op.parent) };
    }
  }
}

function finderOf(names: readonly string[]): (text: string) => boolean {
  if (names.length === 0) return () => false;
  // Most notes are JSON, which escapes some characters.
  const forms = new Set(names.flatMap((name) => [name, JSON.stringify(name).slice(1, -1)]));
  const any = Array.from(forms, (form) => RegExp.escape(form)).join('|');
  const expression = new RegExp(`(?:^|\\W|\\\\n)(?:${any})(?!\\w)`);
  return (text) => expression.test(text);
}
