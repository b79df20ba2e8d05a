/** Decides which notices each way of output gets, and marks them as told once they were written. */
import { adviceText, rethrowIfBug, WnError, joinHints } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { printText, say, type UserText } from '../../core/phrase.js';
import { mergeNotices, type Notices } from '../results/notices.js';
import { closeRepositorySession, warnEvenIfQuiet, type Context } from '../workspace/context.js';
import { openRepositoryToHeal, Repository } from '../workspace/repository.js';
import { finding, type CopyFinding } from './finding.js';
import { NOTICE_ROWS, NOTICES, type NoticeRow } from './noticeTable.js';

/**
 * `full` is a result as text or JSON. On a `screen`, the list of files marks new conflicts. `quiet`
 * prints no result unless the command fails. A function is the `onWarning` of the library.
 */
export type NoticeOutput = 'full' | 'screen' | 'quiet' | ((text: string) => Promise<void>);

type RowTest = (row: NoticeRow<unknown>) => unknown;

/** The notices in a result that pass the test, in the order of the output. */
export function noticesIn(result: Notices, test: RowTest = () => true) {
  return NOTICE_ROWS.flatMap(([field, row]) => {
    const value: unknown = result[field];
    const isEmpty = value === undefined || (Array.isArray(value) && value.length === 0);
    return isEmpty || !test(row) ? [] : { field, row, value };
  });
}

export function noticeTexts(result: Notices, test: RowTest): readonly UserText[] {
  return noticesIn(result, test).flatMap(({ row, value }) => row.sentences(value).map(adviceText));
}

/** The notices that no command has written yet. A damaged record only costs its own notices. */
export async function untoldNotices(
  repository: Repository,
  test: RowTest,
  mayWrite = true,
): Promise<Notices> {
  const untold: Record<string, unknown> = {};
  for (const [field, row] of NOTICE_ROWS.filter(([, each]) => test(each))) {
    const value = await (async () => row.record?.untold(repository, mayWrite))().catch(
      rethrowIfBug,
    );
    if (value !== undefined && !(value instanceof WnError)) untold[field] = value;
  }
  return mergeNotices(untold);
}

/** For `wn status` alone: they are no fault of the copy, so they must not fail `wn doctor --strict`. */
export async function untoldFindings(repository: Repository): Promise<readonly CopyFinding[]> {
  const untold = await untoldNotices(repository, ({ untoldAs }) => untoldAs, false);
  return noticesIn(untold).flatMap(({ row, value }) =>
    row.sentences(value).map((sentence) => {
      const clear = say`to clear this notice: ${wn(row.only === 'exchange' ? 'sync' : 'commit')}`;
      const repair = joinHints(sentence.repair, clear);
      return finding(row.untoldAs!, { ...sentence, repair });
    }),
  );
}

/** Other results, such as that of `wn status`, have fields of the same names. */
export function isCommitOrExchange(result: unknown): result is Notices {
  return typeof result === 'object' && result !== null && ('ops' in result || 'applied' in result);
}

/**
 * Writes the notices that go to standard error. The caller then writes the result, and calls the
 * returned function only if that has worked. Until then, `wn status` lists the notices.
 */
export async function presentNotices(
  context: Context,
  result: Notices,
  output: NoticeOutput,
): Promise<() => Promise<void>> {
  const { session } = context.shared;
  if (!(session instanceof Repository)) return () => Promise.resolve();

  const isOnStderr: RowTest = (row) => {
    if (output === 'quiet') return row.quiet === 'stderr';
    const isMarked = output === 'screen' && row === NOTICES.conflicted;
    return typeof output === 'string' && row.place === 'stderr' && !isMarked;
  };
  for (const { row, value } of noticesIn(result)) {
    await row.record?.keep?.(session, value);
    const prefix = context.inBatch || row.place === 'note' ? '' : 'wn: ';
    for (const text of row.sentences(value).map(adviceText)) {
      if (isOnStderr(row)) await warnEvenIfQuiet(context, say`${prefix}${text}`);
      else if (typeof output === 'function' && row.record) await output(printText(text));
    }
  }
  const told = noticesIn(result, (row) => row.record && (output !== 'quiet' || isOnStderr(row)));
  const markTold = async (): Promise<void> => {
    if (told.length === 0) return;
    // A command prints its result after it has closed the repository.
    const open = context.shared.session;
    const repository =
      open instanceof Repository ? open : await openRepositoryToHeal({ ...context, quiet: true });
    try {
      for (const { row, value } of told) await row.record!.markTold(repository, value);
    } finally {
      if (open === undefined) await closeRepositorySession(context);
    }
  };
  // If this fails, as on a full disk, the user only gets the notices once more.
  return () => markTold().catch((error: unknown) => void rethrowIfBug(error));
}
