/** Writes the change of a file as a patch for `git apply`, with renames, modes and line ends. */
import { firstFew } from '../../core/text/firstFew.js';
import { FETCH_OLD_VERSIONS } from '../../app/results/oldVersions.js';
import { bufferOf } from '../../core/bytes.js';
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import { say, type UserText } from '../../core/phrase.js';
import { escapeTerminalMultiline } from '../../core/text/escapeTerminal.js';
import { encodeText } from '../../core/text/textForm.js';
import { hunkHeader, unifiedDiffHunks } from '../../crdt/diff/diff.js';
import type { ComparedFile, FileComparison } from '../../tree/history/compare.js';
import type { TextOutput } from '../output.js';
import type { ChangeView, PatchView } from './changeView.js';

/**
 * Everything but plain ASCII, and the invisible characters that a patch needs: CR, form feed,
 * byte order mark, direction marks and Unicode's line ends.
 */
const ESCAPABLE = /[^ -~\t\n\r\f\ufeff\u061c\u200e\u200f\u2028\u2029]+/g;

/** A pipe often ends at a terminal, so other control characters are escaped unless `exact`. */
export function renderGitPatch(change: FileComparison, view: PatchView, out: TextOutput): void {
  if (change.diff.binary !== undefined) return;
  const patch = patchOf(change, view);
  const shown = view.exact ? patch : escaped(patch);
  if (shown !== patch) out.line('control characters are escaped; to apply this patch, add --exact');
  if (shown !== '') out.raw(`${shown}\n`);
}

function escaped(text: string): string {
  return text.replace(ESCAPABLE, escapeTerminalMultiline);
}

/** Collects what a patch lacks. `git apply` skips the remarks in the patch, and reports a success. */
export class PatchGaps {
  private readonly binary = new Set<string>();
  private readonly escaped = new Set<string>();
  private readonly missing = new Set<string>();

  constructor(private readonly view: ChangeView) {}

  note(change: FileComparison): void {
    const { view } = this;
    const { diff, before, after } = change;
    const isMissing = [before, after].some(
      (side) => side?.file?.missing && side.file.size <= TEXT_BYTES_MAX,
    );
    if (isMissing && view.patch) return void this.missing.add(diff.path);
    if (!view.patch || view.isTty) return;
    if (diff.binary !== undefined) this.binary.add(diff.path);
    else if (!view.exact && hunksHaveEscapes(change, view)) this.escaped.add(diff.path);
  }

  *warnings(): Generator<UserText> {
    if (this.missing.size > 0)
      yield say`versions of ${firstFew([...this.missing])} aren’t here, so they aren’t compared; to fetch them: ${FETCH_OLD_VERSIONS}`;
    if (this.binary.size > 0)
      yield `the patch lacks files that aren’t text, so copy these yourself: ${firstFew([...this.binary])}`;
    if (this.escaped.size > 0)
      yield `the patch escapes control characters in ${firstFew([...this.escaped])}; for git apply, add --exact`;
  }
}

function hunksHaveEscapes(change: FileComparison, view: PatchView): boolean {
  const hasEscapes = (text: string): boolean => escaped(text) !== text;
  const texts = [change.before, change.after].map((side) => side?.file?.text ?? '');
  // Searching both texts costs more than searching the hunks, but less than making other hunks.
  if (!hasFittingHunks(change, view) && !texts.some(hasEscapes)) return false;
  return hunksOf(change, view).some(({ lines }) => lines.some(hasEscapes));
}

function hunksOf(change: FileComparison, view: PatchView): FileComparison['diff']['hunks'] {
  return hasFittingHunks(change, view)
    ? change.diff.hunks
    : unifiedDiffHunks(textOnDisk(change.before), textOnDisk(change.after), view.hunks);
}

/** Whether the hunks of the comparison are those of the patch. */
function hasFittingHunks({ before, after }: FileComparison, { hunks }: PatchView): boolean {
  const isUsual = hunks?.context === undefined && hunks?.ignoredSpace === undefined;
  return isUsual && isPlain(before) && isPlain(after);
}

function patchOf(change: FileComparison, view: PatchView): string {
  const { diff, before, after } = change;
  if (after?.type === 'folder') return '';
  const [from, to] = [diff.from ?? diff.path, diff.path];
  const [a, b] = [quoted(`a/${from}`), quoted(`b/${to}`)];
  const hunks = hunksOf(change, view);
  // The tab ends a name with spaces.
  const nameOf = (side: ComparedFile | null, name: string): string =>
    side === null ? '/dev/null' : name + (name.includes(' ') ? '\t' : '');
  const lines = [
    ...modeLines(before && modeOf(before), after && modeOf(after)),
    ...(from === to ? [] : [`rename from ${quoted(from)}`, `rename to ${quoted(to)}`]),
    ...(hunks.length === 0 ? [] : [`--- ${nameOf(before, a)}`, `+++ ${nameOf(after, b)}`]),
    ...hunks.map((hunk) => `${hunkHeader(hunk)}\n${hunk.lines.join('\n')}`),
  ];
  return lines.length === 0 ? '' : [`diff --git ${a} ${b}`, ...lines].join('\n');
}

/** Whether the file has exactly the text that was compared: no CR and no byte order mark is left out. */
function isPlain(side: ComparedFile | null): boolean {
  const form = side?.file?.form;
  return form == null || (form.eol === 'lf' && !form.bom);
}

function textOnDisk(side: ComparedFile | null): string {
  const file = side?.file;
  return file?.text == null ? '' : bufferOf(encodeText(file.text, file.form)).toString('utf8');
}

function modeOf({ type, executable }: ComparedFile): string {
  if (type === 'symlink') return '120000';
  return executable ? '100755' : '100644';
}

function modeLines(before: string | null, after: string | null): readonly string[] {
  if (before === after) return [];
  if (before === null) return [`new file mode ${after}`];
  if (after === null) return [`deleted file mode ${before}`];
  return [`old mode ${before}`, `new mode ${after}`];
}

/** Quotes a name as Git does: with octal escapes for the bytes of special characters. */
function quoted(name: string): string {
  const octal = name.replace(/["\\\p{Cc}\p{Cf}]/gu, (character) =>
    [...Buffer.from(character)].map((byte) => `\\${byte.toString(8).padStart(3, '0')}`).join(''),
  );
  return octal === name ? name : `"${octal}"`;
}
