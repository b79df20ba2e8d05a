/** Gives equal findings one line, so that a report fits on a screen however many files or members it has. */
import { groupBy } from '../../core/collections.js';

const NAMES_SHOWN = 3;
/** The place of the subject in a message. No path or name contains this character. */
const SLOT = '\0';

interface Mergeable {
  readonly check: string;
  readonly level: string;
  readonly subject?: string;
  readonly message: string;
  readonly repair?: string;
}

/** `a, b, c and 57 more`. */
export function nameList(names: readonly string[], separator = ', '): string {
  const more = names.length - NAMES_SHOWN;
  return names.slice(0, NAMES_SHOWN).join(separator) + (more > 0 ? ` and ${more} more` : '');
}

/** Findings are equal if they differ only in their subject and its repair. Keeps the order. */
export function mergeEqual<T extends Mergeable>(findings: readonly T[]): readonly T[] {
  const groups = groupBy(findings, (each) => `${each.check} ${each.level} ${patternOf(each)}`);
  return [...groups.values()].map((group) => {
    const first = group[0]!;
    const subjects = [...new Set(group.map(({ subject = '' }) => subject))];
    if (subjects.length === 1) return first;
    const message = patternOf(first).replace(SLOT, () => nameList(subjects));
    if (group.every(({ repair }) => repair === first.repair)) return { ...first, message };
    const repair = `for ${first.subject}: ${first.repair}; likewise for the others`;
    return { ...first, message, repair };
  });
}

function patternOf({ level, subject = '', message }: Mergeable): string {
  if (subject === '' || level === 'ok') return message;
  for (let at = message.indexOf(subject); at >= 0; at = message.indexOf(subject, at + 1)) {
    const [before, after] = [message.slice(0, at), message.slice(at + subject.length)];
    if (/(^| )$/.test(before) && /^($|[ :,/])/.test(after)) return before + SLOT + after;
  }
  return message;
}
