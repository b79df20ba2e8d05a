/** Asks the user at a terminal before a command deletes most of the files. */
import { WnError } from '../../core/errors.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import { printText, say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import type { UncommittedChange } from '../../tree/scan/uncommitted.js';
import { messageLine, type Context } from './context.js';
import { invocationOf } from './invocation.js';

/** The loss of one or two files is plain to see, even if they are most of the workspace. */
const FILES_MIN = 3;

export interface PlannedDeletion {
  /** The subject of the question: `Undoing "import"`. */
  readonly action: string;
  /** The paths that would go. Folders among them don't count. */
  readonly paths: readonly string[];
  /** Default: here and on every device. */
  readonly where?: string;
  /** The command that brings the files back. */
  readonly wayBack: UserText;
  /** The error's message after a no. */
  readonly refusal?: UserText;
}

/** Only call this if `context.interactive`. Throws `mass_change` unless the user agrees. */
export async function confirmDeletion(
  context: Context,
  { view }: Replica,
  {
    action,
    paths,
    where = 'here and on every device',
    wayBack,
    refusal = 'nothing was changed',
  }: PlannedDeletion,
): Promise<void> {
  const lost = new Set(paths);
  if (lost.size < FILES_MIN) return;
  const files = [...view.walk('')].filter(({ type }) => type !== 'folder');
  const { length } = files.filter(({ path }) => lost.has(path));
  if (length < FILES_MIN || length * 2 <= files.length) return;
  const warning = `${action} deletes ${length} of ${files.length} files, ${where}.`;
  await context.stderr.write(messageLine(context.stderr, warning));
  const question = {
    text: printText(say`${wayBack} brings them back. Go on`, invocationOf(context)),
    flag: '--yes',
  };
  if (await context.prompter.confirm(context, question)) return;
  throw new WnError('mass_change', refusal);
}

/** The same for the commit of these changes on disk. */
export function confirmCommittedDeletion(
  context: Context,
  replica: Replica,
  changes: readonly UncommittedChange[],
): Promise<void> {
  return confirmDeletion(context, replica, {
    action: 'This commit',
    paths: changes.flatMap(({ path, change }) => (change === 'deleted' ? path : [])),
    where: 'on every device',
    wayBack: wn('undo'),
    refusal: say`nothing was committed; to have a file back: ${wn('restore', [asTyped('PATH')])}`,
  });
}
