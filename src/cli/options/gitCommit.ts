/** What `wn commit` does before it commits, as users of Git expect it. */
import { confirmCommittedDeletion } from '../../app/workspace/confirmDeletion.js';
import { confirmPackages } from '../../app/findings/packageAdvice.js';
import { notice } from '../../app/workspace/context.js';
import type { Repository } from '../../app/workspace/repository.js';
import { firstFew } from '../../core/text/firstFew.js';
import { WnError } from '../../core/errors.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import type { UncommittedChange } from '../../tree/scan/uncommitted.js';
import { editMessage, readMessageFile } from '../commitMessage.js';
import type { CommandContext } from '../context.js';
import { Flags } from '../flags.js';
import { hasOpenSave } from '../../app/strong/openSaves.js';
import { isPresent } from './historyWords.js';
import { asTyped, corrected, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';

const NEW_FILES_NAMED = 3;

export const gitCommitFlags = {
  message: Flags.string({
    char: 'm',
    multiple: true,
    helpValue: 'TEXT',
    description: 'Describe the change for the history. Each -m is a paragraph.',
  }),
  file: Flags.string({
    char: 'F',
    helpValue: 'FILE',
    exclusive: ['message', 'resume'],
    description: 'Take the message from this file, or with - from standard input.',
  }),
  edit: Flags.boolean({
    char: 'e',
    allowNo: true,
    description: 'Open the editor for the message. Default: at a terminal, if there is no message.',
  }),
  all: Flags.boolean({
    char: 'a',
    description:
      'Has no effect: wn commits all changes anyway. Unlike Git, it takes new files too.',
  }),
  'no-verify': Flags.boolean({ char: 'n', description: 'Don’t run the command of hooks.check.' }),
  'allow-empty-message': Flags.boolean({ hidden: true }),
  /** Git then shows the diff in the editor. */
  'show-diff': Flags.boolean({ char: 'v', hidden: true }),
};

interface CommitLine {
  readonly paths: readonly string[];
  readonly message?: readonly string[] | undefined;
  readonly file?: string | undefined;
  readonly edit?: boolean | undefined;
  readonly all: boolean;
  /** True if the user has agreed in advance to a change of many files. */
  readonly isConfirmed: boolean;
}

/** Throws `not_found` with the line that was meant, if the paths are rather words of a message. */
export function refuseUnquotedMessage(
  repository: Repository,
  words: readonly string[],
  paragraphs: readonly string[] = [],
): void {
  const mayBePath = (word: string): boolean =>
    /[./*?]\S|^\*?$|\*$|^\p{Pd}/u.test(word) || isPresent(repository, repository.path(word));
  const message = [...paragraphs, ...words].join(' ');
  if (
    words.length === 0 ||
    paragraphs.length > 1 ||
    !message.includes(' ') ||
    words.some(mayBePath)
  )
    return;
  if (words.some((word) => hasOpenSave(repository.replica, repository.path(word)))) return;
  throw new WnError('not_found', `nothing is at ${words[0]}`, {
    safe: 'nothing was changed',
    hint: say`see ${wn('status')}; if that is the message, it needs -m and quotes: ${corrected('commit', { args: [], flags: { message } })}`,
  });
}

/** Asks, warns, and returns the message. Throws if the user cancels. */
export async function prepareCommit(
  context: CommandContext,
  repository: Repository,
  { paths, message: paragraphs, file, edit, all, isConfirmed }: CommitLine,
): Promise<string | undefined> {
  const given =
    file === undefined ? paragraphs?.join('\n\n') : await readMessageFile(context, file);
  const { interactive, quiet, stdout } = context;
  if (!interactive && (!all || quiet)) return given;
  await repository.flush();
  const under = repository.under(paths);
  const { changes, packages = [] } = await repository.own.status(under);
  if (interactive && !isConfirmed) {
    await confirmCommittedDeletion(context, repository.replica, changes);
    const unnamed = packages.filter(
      ({ path }) => !under?.some((given) => matchesPathFilter(given, [path])),
    );
    await confirmPackages(context, repository.replica, unnamed);
  }
  const added = changes.flatMap(({ path, change }) => (all && change === 'added' ? path : []));
  if (added.length > 0)
    await notice(
      context,
      `unlike Git, -a takes new files too: ${firstFew(added, NEW_FILES_NAMED, ', ')}`,
    );
  const opensEditor = interactive && stdout.isTty && (edit ?? (given === undefined && !quiet));
  if (!opensEditor || changes.length === 0) return given;
  const typed = await editMessage(context, repository.location.root, changes, given);
  if (typed !== undefined) await confirmLaterChanges(context, repository, paths, changes, typed);
  return typed ?? given;
}

/** The editor may stay open for long, and the commit would take files that its list didn't show. */
async function confirmLaterChanges(
  context: CommandContext,
  repository: Repository,
  paths: readonly string[],
  listed: readonly UncommittedChange[],
  message: string,
): Promise<void> {
  const known = new Set(listed.map(({ path }) => path));
  const { changes } = await repository.own.status(repository.under(paths));
  const later = changes.flatMap(({ path }) => (known.has(path) ? [] : path));
  if (later.length === 0) return;
  const text = `While the editor was open, this changed too: ${firstFew(later, NEW_FILES_NAMED, ', ')}. Commit it as well`;
  if (await context.prompter.confirm(context, { text, flag: '-m' })) return;
  for (const line of ['your message was:', ...message.split('\n')]) await notice(context, line);
  throw new WnError('invalid', 'nothing was committed', {
    hint: say`to commit only some files, name them: ${wn('commit', [asTyped('PATH')])}`,
  });
}
