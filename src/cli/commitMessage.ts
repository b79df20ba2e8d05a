/** Gets the message of a commit from a file, from standard input, or from the user's editor. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { keyOf, syncedFileOf } from '../app/git/gitPrograms.js';
import { notice, type Context } from '../app/workspace/context.js';
import { readStdin } from '../app/workspace/input.js';
import { orNull, WnError, safeAndNext } from '../core/errors.js';
import { STDIN_BYTES_MAX } from '../core/limits.js';
import { endingByKey, withTerminal } from '../core/terminal.js';
import { decodeStrictly } from '../core/text/encodings.js';
import { sizeText } from '../core/text/sizes.js';
import { readAtMost } from '../node/disk/readFile.js';
import { GitConfig } from '../node/storage/git/gitConfig.js';
import { outlivingKeys, spawnShell } from '../node/system/childProcess.js';
import type { UncommittedChange } from '../tree/scan/uncommitted.js';
import { resolveTyped } from '../node/disk/nativePaths.js';

const CHANGES_SHOWN = 50;
/** The exit code of a shell that didn't find the program. */
const NOT_FOUND = 127;

function cleaned(text: string): string {
  return text.replace(/\r\n?/g, '\n').trim();
}

/** `-` is standard input. Throws `usage` and `too_large`. */
export async function readMessageFile(context: Context, file: string): Promise<string> {
  // The file may be one of the caller's descriptors, as with `<(…)`.
  context.warm?.handBack('it reads a file that the user has named');
  const hint = safeAndNext('nothing was committed', 'give the text with -m');
  if (file === '-' && context.inBatch)
    throw new WnError('usage', 'standard input has the lines of the batch', { hint });
  let bytes: Uint8Array | null;
  try {
    bytes =
      file === '-'
        ? await readStdin(context)
        : readAtMost(resolveTyped(context.cwd, file), STDIN_BYTES_MAX);
  } catch (cause) {
    if (cause instanceof WnError) throw cause;
    throw new WnError('usage', `wn can’t read the message in ${file}`, { hint, cause });
  }
  const name = file === '-' ? 'standard input' : file;
  const convert = safeAndNext('nothing was committed', 'convert the message to UTF-8');
  if (bytes !== null) return cleaned(decodeStrictly(bytes, name, convert));
  throw new WnError('too_large', `${file} is over ${sizeText(STDIN_BYTES_MAX)}`, { hint });
}

/** Git's order, after wn's own variable. Settings that Git can't read count as none. */
async function chosenEditor(context: Context, root: string): Promise<string | undefined> {
  const { env } = context;
  const first = env['WN_EDITOR'] || env['GIT_EDITOR'];
  if (first) return first;
  const settings = orNull(() => GitConfig.read(root, '', env))?.settings ?? [];
  for (const setting of settings.filter((each) => keyOf(each) === 'core.editor').reverse()) {
    const file = syncedFileOf(setting, root);
    if (file === null && setting.value !== '') return setting.value;
    if (file !== null)
      await notice(
        context,
        `wn ignores core.editor in ${file}, because others can change that file; set GIT_EDITOR instead`,
      );
  }
  return (env['TERM'] !== 'dumb' && env['VISUAL']) || env['EDITOR'];
}

/** `root` is the workspace's folder. Undefined if there is no editor. Throws `invalid` if the user cancels. */
export async function editMessage(
  context: Context,
  root: string,
  changes: readonly UncommittedChange[],
  draft = '',
): Promise<string | undefined> {
  const { env } = context;
  const chosen = await chosenEditor(context, root);
  if (!chosen && (env['TERM'] ?? 'dumb') === 'dumb') return undefined;
  const editor = chosen || 'vi';
  const folder = mkdtempSync(join(tmpdir(), 'wn-message-'));
  let hasOnlyCopy = false;
  try {
    // Editors know this name, and highlight the file as a commit message.
    const file = join(folder, 'COMMIT_EDITMSG');
    writeFileSync(file, `${draft}\n${instructions(changes)}`);
    const run = () => runEditor(context, editor, file);
    const exit = await withTerminal(context, 'program', run, endingByKey);
    if (exit === NOT_FOUND && !chosen) return undefined;
    hasOnlyCopy = true;
    const hint = safeAndNext(
      'nothing was committed, and that file keeps your message',
      'set your editor to UTF-8, and commit again',
    );
    const text = exit === 0 ? decodeStrictly(readFileSync(file), file, hint) : '';
    hasOnlyCopy = false;
    const message = cleaned(text.replace(/^#.*\r?\n?/gm, ''));
    if (message !== '') return message;
    const why = exit === 0 ? 'the message is empty' : `the editor ${editor} failed`;
    throw new WnError('invalid', `nothing was committed: ${why}`, {
      hint: 'give a message with -m TEXT, or none with --no-edit',
    });
  } finally {
    if (!hasOnlyCopy) rmSync(folder, { recursive: true, force: true });
  }
}

function instructions(changes: readonly UncommittedChange[]): string {
  const more = changes.length - CHANGES_SHOWN;
  const lines = [
    'Describe the change. Lines with # are left out, and an empty message cancels.',
    ...changes.slice(0, CHANGES_SHOWN).map(({ path, change }) => `  ${change}: ${path}`),
    ...(more > 0 ? [`  … and ${more} more`] : []),
  ];
  return lines.map((line) => `# ${line.replace(/[\r\n\u2028\u2029]/g, ' ')}\n`).join('');
}

function runEditor({ cwd, env }: Context, editor: string, file: string): Promise<number | null> {
  const child = spawnShell(
    outlivingKeys(`${editor} "${file}"`),
    {},
    { cwd, env, stdio: 'inherit' },
  );
  return new Promise((done) => child.once('error', () => done(NOT_FOUND)).once('close', done));
}
