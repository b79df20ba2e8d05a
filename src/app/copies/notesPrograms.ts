/**
 * Prepares a new workspace for Obsidian and Logseq. Both rewrite some files of their own at almost
 * every click. If those synced, devices would swap their open tabs, and list conflicts all day.
 */
import { utf8 } from '../../core/bytes.js';
import type { WorkDir } from '../../core/ports.js';
import { decodeSettingsFile } from '../../core/text/encodings.js';
import { joinPath } from '../../tree/paths/names.js';
import { isIgnored, WN_IGNORE } from '../../tree/scan/ruleFiles.js';
import { surveyFolder } from '../../tree/scan/survey.js';

interface NotesProgram {
  readonly name: string;
  /** The folder in which the program keeps its own files. */
  readonly folder: string;
  /** A file in that folder that shows that it is the program's; '' if its name is enough. */
  readonly sign: string;
  readonly what: string;
  /** Names in that folder. */
  readonly local: readonly string[];
}

const PROGRAMS: readonly NotesProgram[] = [
  {
    name: 'Obsidian',
    folder: '.obsidian',
    sign: '',
    what: 'window state and cache',
    // Not `workspaces.json`, which has the layouts that the user has saved.
    local: ['workspace.json', 'workspace-mobile.json', 'workspace', 'cache'],
  },
  {
    name: 'Logseq',
    folder: 'logseq',
    sign: 'config.edn',
    what: 'backups and sync state',
    local: ['bak/', 'version-files/', '.recycle/', 'graphs-txid.edn', 'pages-metadata.edn'],
  },
];

export interface FoundNotesProgram extends Pick<NotesProgram, 'name' | 'what'> {
  /** The lines for it in `.wnignore`. */
  readonly patterns: readonly string[];
}

export interface PreparedFolder {
  readonly programs: readonly FoundNotesProgram[];
  /** What ignore rules kept out before. A folder ends in a slash, and stands for all in it. */
  readonly ignored: readonly string[];
}

/** Adds lines to `.wnignore` for each program that keeps notes in the folder, or below it. */
export function prepareForNotesPrograms(dir: WorkDir): PreparedFolder {
  const { folders, ignored } = surveyFolder(dir);
  const programs = PROGRAMS.filter(({ folder, sign }) =>
    folders.some(
      (path) =>
        `/${path}`.endsWith(`/${folder}`) &&
        (sign === '' || dir.stat(joinPath(path, sign)) !== null),
    ),
  ).map(({ name, what, folder, local }) => ({
    name,
    what,
    patterns: local.map((each) => `**/${folder}/${each}`),
  }));
  addPatterns(dir, programs);
  return { programs, ignored };
}

/** The new lines come first, so that a `!…` line of the user's still wins. */
function addPatterns(dir: WorkDir, programs: readonly FoundNotesProgram[]): void {
  if (programs.length === 0) return;
  const kind = dir.stat(WN_IGNORE)?.kind ?? 'file';
  if (kind !== 'file') return;
  const before = decodeSettingsFile(dir.read(WN_IGNORE) ?? new Uint8Array());
  const present = new Set(before.split(/\r?\n/));
  const lines = programs.flatMap(({ name, what, patterns }) => {
    const missing = patterns.filter((pattern) => !present.has(pattern));
    return missing.length === 0 ? [] : [`# ${name}: ${what}`, ...missing];
  });
  if (lines.length === 0) return;
  // Other devices need the rules, too.
  if (isIgnored(dir, WN_IGNORE, false)) lines.push(`!/${WN_IGNORE}`);
  const eol = before.includes('\r\n') ? '\r\n' : '\n';
  dir.write(WN_IGNORE, utf8(lines.join(eol) + eol + before));
}
