/** Asks at a terminal before a commit takes a likely secret, and words the warning after it. */
import { adviceText, WnError, type Advice } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { named, say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import type { ConfirmSecrets } from '../../tree/commit/edit.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import type { CommittedSecret } from '../../tree/scan/accidents.js';
import { encryptedAmong } from '../../tree/scan/secrets.js';
import type { UncommittedChange } from '../../tree/scan/uncommitted.js';
import { warnEvenIfQuiet, type Context } from './context.js';
import { markToldOnce, readUntold, withoutTold } from './untoldFile.js';

const NAMED_MAX = 10;

export function secretAdvice({ path, looksLike }: CommittedSecret): Advice {
  return {
    message: say`committed ${named(path)}, which looks like ${looksLike}; every member can read it after a sync`,
    repair: say`to erase it, see: ${wn('purge', { help: true })}`,
  };
}

export function secretWarnings(secrets: readonly CommittedSecret[] = []): readonly UserText[] {
  return secrets.map((secret) => adviceText(secretAdvice(secret)));
}

/** Undefined without a terminal. If the user says no, the question throws `invalid` with `hint`. */
export function secretsQuestion(context: Context, hint: UserText): ConfirmSecrets | undefined {
  if (!context.interactive) return undefined;
  return async (secrets) => {
    if (secrets.length === 0) return;
    for (const { path, looksLike } of secrets.slice(0, NAMED_MAX))
      await warnEvenIfQuiet(context, say`${named(path)} looks like ${looksLike}`);
    if (secrets.length > NAMED_MAX)
      await warnEvenIfQuiet(context, `… and ${secrets.length - NAMED_MAX} more`);
    const them = secrets.length === 1 ? 'it' : 'them';
    const text = `Every member can read ${them} after a sync. Commit ${them} anyway`;
    if (await context.prompter.confirm(context, { text, flag: '--json' })) return;
    throw new WnError('invalid', 'nothing was committed', { hint });
  };
}

/**
 * Asks before a scan takes changes of committed files that Git encrypts, unless the user has heard of
 * those files. The scan itself leaves out new secrets.
 */
export async function confirmEncryptedEdits(
  context: Context,
  { replica, dir }: WorkCopy,
  changes: readonly UncommittedChange[],
): Promise<void> {
  const edited = changes.filter(
    ({ path, change }) =>
      (change === 'modified' || change === 'moved') && dir.stat(path)?.kind === 'file',
  );
  const hint = say`to keep a file’s changes on this device, add it to ${workspacePath('.wnignore')}, and commit without naming it`;
  const secrets = withoutTold(replica, 'secrets', encryptedAmong(dir, edited));
  await secretsQuestion(context, hint)?.(secrets);
}

/** Gives the warnings that a scan has stored, for a caller whose result has no notices. */
export async function warnOfScannedSecrets(
  replica: Replica,
  warn: (text: UserText) => Promise<void> | void,
  under?: readonly string[],
): Promise<void> {
  const stored = readUntold(replica, 'secrets') as readonly CommittedSecret[];
  const secrets = stored.filter(({ path }) => matchesPathFilter(path, under));
  if (secrets.length === 0) return;
  for (const text of secretWarnings(secrets)) await warn(text);
  await markToldOnce(replica, 'secrets', secrets);
}
