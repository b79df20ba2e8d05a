/** What wn does for each spelling of one of Git's commands, for `wn help git COMMAND`. */
import { filledText } from './lookUp.js';
import { GIT_FLAGS, GIT_SPELLINGS, type GitSpelling } from './spellings.js';
import { printText, say } from '../../core/phrase.js';

interface GitPageRow {
  readonly git: readonly string[];
  /** The line that wn runs in its place. */
  readonly runs?: string;
  readonly text: string;
}

const FLAGS_SHOWN = 3;

/** Leaves out optional parts, and all but the first of several spellings. */
function shownPattern(pattern: string): string {
  return pattern.replace(/ \[\S+\]|\|\S+/g, '').replace(/\bFILE…/, 'PATH…');
}

function rowOf(row: GitSpelling): GitPageRow {
  const git = [...new Set(row.git.map(shownPattern))];
  if ('native' in row) return { git, text: printText(row.native) };
  if ('says' in row) return { git, text: printText(filledText(row.says)) };
  if ('why' in row) return { git, text: printText(say`${row.why}; ${filledText(row.hint)}`) };
  return {
    git,
    runs: `wn ${row.runs.replace(/ --(?= )| FILE…| --as-reset/g, '')}`,
    text: printText(row.differs ?? ''),
  };
}

/** The rows about one of Git's commands, by section. */
export function gitPageSections(command: string): [title: string, rows: GitPageRow[]][] {
  const flagRows = GIT_FLAGS.map(({ commands, flags, hint }) => ({
    git: commands
      .split(' ')
      .map((each) => `${each} ${flags.split(' ').slice(0, FLAGS_SHOWN).join(', ')}`),
    text: printText(hint),
  }));
  const sections = new Map(
    Object.entries(GIT_SPELLINGS).map(([title, rows]) => [title, rows.map(rowOf)]),
  );
  sections.set('Flags that wn lacks', flagRows);
  const isWanted = ({ git }: GitPageRow): boolean =>
    git.some((line) => line.split(' ')[0] === command);
  return [...sections].flatMap(([title, rows]) =>
    rows.some(isWanted) ? [[title, rows.filter(isWanted)]] : [],
  );
}
