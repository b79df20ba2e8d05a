/** Editing sessions from a seed, which reach the code of the recorded ones in any checkout. */
import { Seeded } from '../sim/random.js';
import type { Trace, Transaction } from './traces.js';

const CHARACTERS = [...'abcdef  .\nä語😀'];
const DIVIDER = '\n----\n';

interface Author {
  readonly half: string[];
  cursor: number;
  /** The newest transaction of each author that this one has. */
  readonly seen: [number, number];
  parents: readonly number[];
  /** Where its half begins, in the text that it has. */
  offset: number;
}

/** Each author types in one half of the text, so the right result is known without a merge. */
export function generateTrace(seed: number, authorCount: 1 | 2, length: number): Trace {
  const random = new Seeded(seed);
  const txns: Transaction[] = [{ agent: 0, parents: [], patches: [[0, 0, DIVIDER]] }];
  const authors = [0, DIVIDER.length].map((offset): Author => ({
    half: [],
    cursor: 0,
    seen: [0, 0],
    parents: [0],
    offset,
  }));
  while (txns.length < length) {
    const agent = random.int(0, authorCount - 1);
    const [author, other] = [authors[agent]!, authors[1 - agent]!];
    const [mine, theirs] = [author.seen[agent]!, other.seen[1 - agent]!];
    if (author.seen[1 - agent] !== theirs && random.chance(0.03)) {
      author.parents = other.seen[agent] === mine ? [theirs] : [mine, theirs];
      author.seen[1 - agent] = theirs;
      if (agent === 1) author.offset = other.half.length + DIVIDER.length;
    }
    if (random.chance(0.1)) author.cursor = random.int(0, author.half.length);
    const size = random.chance(0.02) ? random.int(2, 600) : 1;
    const deleted = random.chance(0.25) ? Math.min(size, author.cursor) : 0;
    const typed = Array.from({ length: deleted > 0 ? 0 : size }, () => random.pick(CHARACTERS));
    const at = author.cursor - deleted;
    author.half.splice(at, deleted, ...typed);
    author.cursor = at + typed.length;
    const patches = [[author.offset + at, deleted, typed.join('')]] as const;
    const index = txns.push({ agent, parents: author.parents, patches }) - 1;
    author.seen[agent] = index;
    author.parents = [index];
  }
  return { txns, endContent: authors.map(({ half }) => half.join('')).join(DIVIDER) };
}
