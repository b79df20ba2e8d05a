/** Gives equal findings one line, so that a report fits on a screen however many files or members it has. */
import { printText, say, type UserText } from '../../core/phrase.js';
import { firstFew } from '../../core/text/firstFew.js';

export const NAMES_SHOWN = 3;
/** Up to this many similar findings have a line each. */
const SIMILAR_MAX = 5;
/** The place of the subject in a message. No path or name contains this character. */
const SLOT = '\0';

export interface Mergeable {
  readonly check: string;
  readonly level: string;
  readonly subject?: string;
  readonly message: UserText;
  readonly repair?: UserText;
}

/** Findings are equal if they differ only in their subject and its repair. Keeps the order. */
export function mergeEqual<T extends Mergeable>(findings: readonly T[]): readonly T[] {
  return equalGroups(findings).map(merge);
}

function equalGroups<T extends Mergeable>(findings: readonly T[]): readonly (readonly T[])[] {
  return [
    ...Map.groupBy(findings, (each) => `${each.check} ${each.level} ${patternOf(each)}`).values(),
  ];
}

function merge<T extends Mergeable>(group: readonly T[]): T {
  const first = group[0]!;
  const subjects = [...new Set(group.map(({ subject = '' }) => subject))];
  if (subjects.length === 1) return first;
  const message = printText(first.message, { nameOf: () => firstFew(subjects, NAMES_SHOWN) });
  if (new Set(group.map(({ repair = '' }) => printText(repair))).size === 1)
    return { ...first, message };
  const repair = say`for ${first.subject ?? ''}: ${first.repair ?? ''}; likewise for the others`;
  return { ...first, message, repair };
}

export interface FindingGroup<T> {
  readonly shown: T;
  /** The number of equal findings that are merged into `shown`. Devices may share a name. */
  readonly count: number;
  /** Says which similar findings `shown` stands for. Null if it stands for no others. */
  readonly rest: string | null;
}

/**
 * Like `mergeEqual`. If many findings then still differ only in numbers, as do rights that end at
 * different times, the first stands for the others.
 */
export function groupSimilar<T extends Mergeable>(findings: readonly T[]): FindingGroup<T>[] {
  const shapeOf = (each: T): string =>
    `${each.check} ${each.level} ${withSlot(each).replace(/\d+( \w+)?/g, '#')}`;
  const many = new Map(
    [...Map.groupBy(findings, shapeOf)].filter(
      ([, group]) => mergeEqual(group).length > SIMILAR_MAX,
    ),
  );
  const restOf = (each: T): string | null => {
    const [first, ...others] = many.get(shapeOf(each)) ?? [];
    if (first !== each) return null;
    const names = [...new Set(others.flatMap(({ subject }) => subject || []))];
    return `${others.length} more of this kind${names.length > 0 ? `: ${firstFew(names, NAMES_SHOWN)}` : ''}`;
  };
  const kept = findings.filter((each) => (many.get(shapeOf(each))?.[0] ?? each) === each);
  return equalGroups(kept).map((group) => ({
    shown: merge(group),
    count: group.length,
    rest: restOf(group[0]!),
  }));
}

function patternOf(finding: Mergeable): string {
  return finding.level === 'ok' ? printText(finding.message) : withSlot(finding);
}

function withSlot({ message }: Mergeable): string {
  return printText(message, { nameOf: () => SLOT });
}
