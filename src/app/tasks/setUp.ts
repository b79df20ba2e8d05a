/** What `wn init --tasks` writes: the type of a task, and the instructions for coding agents. */
import {
  chmodSync,
  existsSync,
  readFileSync,
  realpathSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { concat, utf8 } from '../../core/bytes.js';
import { printText } from '../../core/phrase.js';
import { ensureFolder, replaceFileAtomically } from '../../node/disk/durable.js';
import { readSettingsFile } from '../../node/disk/readFile.js';
import { resolveTyped, relativeWithSlashes } from '../../node/disk/nativePaths.js';
import { gitFolder, gitWorkTreeRoot } from '../../node/workDir/gitCheckout.js';
import { declareTypes } from '../../tree/fields/declareTypes.js';
import { STATUS } from '../../tree/fields/taskRules.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import type { Context } from '../workspace/context.js';
import {
  findRepositoryOrNull,
  repositoryLocationAt,
  repositoryOfCheckout,
  TASK_FOLDERS,
  type RepositoryLocation,
} from '../workspace/location.js';
import type { Repository } from '../workspace/repository.js';
import { isWriteRefused } from '../workspace/sandbox.js';
import { placeOfNewTasks } from '../../tree/tasks/newTask.js';

const FIELDS = {
  status: { values: ['todo', 'doing', 'done'], default: 'todo' },
  priority: { values: ['urgent', 'high', 'medium', 'low'] },
  blocked_by: { type: 'refs' },
};

const HEADING = '## Tasks with wn';

/** At the top of a Git checkout, the tasks get a folder of their own. */
export function defaultTaskFolder({ cwd }: Context): string {
  if (gitWorkTreeRoot(cwd) !== cwd) return '.';
  return TASK_FOLDERS.find((name) => existsSync(join(cwd, name, 'tasks'))) ?? 'tasks';
}

/** The workspace that `wn init` would set up again. A worktree must not get a second task list. */
export function existingWorkspace(
  { cwd, env }: Context,
  folder: string | undefined,
): RepositoryLocation | null {
  if (folder !== undefined) return repositoryLocationAt(resolveTyped(cwd, folder));
  return findRepositoryOrNull(cwd, env) ?? repositoryOfCheckout(cwd, env);
}

export function hasTaskType(work: Repository['work']): boolean {
  return work.schema().types.some(({ fields }) => fields.has(STATUS));
}

/** Returns the files with instructions, relative to the current folder. Keeps what they had. */
export async function setUpTasks(
  { cwd }: Context,
  { work, location }: Repository,
  isNew: boolean,
): Promise<readonly string[]> {
  const { root, seenFrom } = location;
  const top = seenFrom?.top ?? gitWorkTreeRoot(root) ?? root;
  // The other Markdown files of a project or of a collection of notes aren't tasks.
  const hasOthers = isNew ? gitFolder(root) !== null : !TASK_FOLDERS.includes(basename(root));
  if (!hasTaskType(work))
    declareTypes(work.dir, { task: { match: hasOthers ? 'tasks/*.md' : '*.md', fields: FIELDS } });
  const folder = relativeWithSlashes(top, seenFrom?.folder ?? root);
  const place = placeOfNewTasks(work.schema());
  const where = `${folder && `${folder}/`}${place.folder}`;
  const text = instructions(where, howToAdd(where, place));
  const [agents, skill] = [join(top, 'AGENTS.md'), join(top, '.agents/skills/wn-tasks/SKILL.md')];
  const before = readSettingsFile(agents) ?? '';
  if (!before.includes(HEADING)) {
    const eol = before.includes('\r\n') ? '\r\n' : '\n';
    const added = `${before === '' ? '' : '\n\n'}${text}`.replaceAll('\n', eol);
    // `AGENTS.md` is often a link to `CLAUDE.md`.
    const file = existsSync(agents) ? realpathSync(agents) : agents;
    await writeUserFile(file, concat([bytesToKeep(file, before), utf8(added)]));
  }
  try {
    ensureFolder(dirname(skill), 0o777);
    if (!existsSync(skill)) await writeUserFile(skill, utf8(SKILL_HEAD + text));
  } catch (error) {
    // Some sandboxes make `.agents` read-only. The skill only repeats `AGENTS.md`.
    if (!isWriteRefused(error)) throw error;
  }
  return [agents, skill]
    .filter((file) => existsSync(file))
    .map((file) => relativeWithSlashes(cwd, file));
}

/** Unlike `wn`'s own files, it isn't private: it keeps its mode, or gets that of the umask. */
async function writeUserFile(file: string, bytes: Uint8Array): Promise<void> {
  const mode = statSync(file, { throwIfNoEntry: false })?.mode;
  if (mode === undefined) return writeFileSync(file, bytes);
  await replaceFileAtomically(file, bytes);
  chmodSync(file, mode);
}

/** A file doesn't say which code page it has, so its bytes stay. UTF-16 becomes UTF-8. */
function bytesToKeep(file: string, text: string): Uint8Array {
  const saved = text === '' ? '' : readFileSync(file, 'latin1');
  if (saved.includes('\0')) return utf8(text.trimEnd());
  return Buffer.from(saved.replace(/[\t\n\r ]+$/, ''), 'latin1');
}

const SKILL_HEAD = `---
name: wn-tasks
description: Take, note and finish the tasks of this project with wn. Use when asked to work on the next task or the backlog, or to record new work.
---

`;

/** Backlog.md ignores a task without an id, and finds a task's file by the id in its name. */
function howToAdd(where: string, { prefix, type }: ReturnType<typeof placeOfNewTasks>): string {
  const { id = null, blockedBy = 'blocked_by' } = type?.task ?? {};
  const command = (name: string, flags: string): string =>
    `\`${printText(wn('new', [workspacePath(where + name)]))} ${flags}--body "text"\``;
  const waits = (blocker: string): string =>
    `with \`--set ${blockedBy}+=${blocker}\` if it must wait.`;
  if (id === null) return `${command(`${prefix}NAME.md`, '')}, ${waits('PATH')}`;
  const start = prefix || 'task-';
  const fields = `--set ${id}=${start.toUpperCase()}NUMBER --set title="title" `;
  return `${command(`${start}NUMBER - NAME.md`, fields)}, ${waits('ID')} NUMBER is one more than the highest in \`${printText(wn('list', { fields: id, limit: 0 }))}\`.`;
}

function instructions(where: string, adding: string): string {
  return `${HEADING}

The tasks are Markdown files${where && ` in \`${where}\``}. Other agents work on them at the same time, so read and change them only with \`wn\`: in a Git worktree, the files may be out of date.

1. \`wn claim --next ready --show\` reserves the most urgent task that can start, and prints its path and text. Exit code 4 means that none is ready.
2. Do the work. To leave a finding for others: \`wn note PATH "text"\`
3. \`wn close PATH -m "what you did"\` marks the task as done. Tasks that waited for it become ready.

If you can't finish a task, say why in a note and run \`wn release PATH --skip\`, so that you get another one next. Exit code 14 means that another agent has the task: take the next one.

\`wn ready\` lists what can start. To add a task: ${adding}
`;
}
