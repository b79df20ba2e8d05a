/**
 * The tasks that an agent has given up. `wn claim --next` offers them last, or the agent would get
 * the same urgent task again and again. Other copies and worktrees aren't affected.
 */
import { utf8 } from '../../core/bytes.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Repository } from '../workspace/repository.js';
import { currentWorktree } from './worktreeClaims.js';

/** Has a line for each task, oldest first: the time, the worknode, and the worktree's name. */
const FILE = 'skipped-tasks';
/** Somebody may have removed the obstacle by then. */
const SKIP_MS = 60 * 60_000;

interface Skip {
  readonly ms: number;
  readonly node: NodeId;
  readonly worktree: string;
}

export async function skipTask(repository: Repository, node: NodeId): Promise<void> {
  const { clock, storage } = repository.replica.ports;
  const added = { ms: clock.wallMs(), node, worktree: currentWorktree(repository) ?? '' };
  const lines = [...recentSkips(repository), added].map(
    (skip) => `${skip.ms} ${skip.node} ${skip.worktree}\n`,
  );
  await storage.replace(FILE, utf8(lines.join('')));
}

/** Moves the skipped tasks to the end, with the one that was given up last at the very end. */
export function withSkippedLast(
  repository: Repository,
  nodes: readonly NodeId[],
): readonly NodeId[] {
  const skips = recentSkips(repository);
  if (skips.length === 0) return nodes;
  const here = currentWorktree(repository) ?? '';
  const ranks = new Map(
    skips.filter(({ worktree }) => worktree === here).map(({ node }, at) => [node, at + 1]),
  );
  return nodes.toSorted((a, b) => (ranks.get(a) ?? 0) - (ranks.get(b) ?? 0));
}

function recentSkips({ replica }: Repository): readonly Skip[] {
  const { clock, storage } = replica.ports;
  const text = Buffer.from(storage.readSync(FILE) ?? []).toString();
  return [...text.matchAll(/^(\d+) (\w+) (.*)$/gm)]
    .map(([, ms, node = '', worktree = '']) => ({ ms: Number(ms), node, worktree }))
    .filter(({ ms }) => Math.abs(clock.wallMs() - ms) < SKIP_MS);
}
