/** Asks at a terminal whether to commit what looks like a secret. Elsewhere, the answer is no. */
import { withHint, type Advice } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { named, say } from '../../core/phrase.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import {
  SecretError,
  secretText,
  type ChangeSecret,
  type FoundSecret,
} from '../../tree/scan/secretCheck.js';
import { warnEvenIfQuiet, type Context } from './context.js';
import type { HeldPath } from '../../tree/paths/holds.js';

/** More files than this share one question. */
const ASKED_MAX = 5;
const NAMED_MAX = 20;

export function secretAdvice({ path, looksLike }: FoundSecret): Advice {
  return {
    message: say`committed ${named(path)}, which looks like ${looksLike}; every member can read it after a sync`,
    repair: say`to erase it, see: ${wn('purge', { help: true })}`,
  };
}

export async function confirmSecrets(
  context: Context,
  secrets: readonly ChangeSecret[],
): Promise<boolean> {
  if (!context.interactive) return false;
  for (const secret of secrets.slice(0, NAMED_MAX))
    await warnEvenIfQuiet(context, secretText(secret));
  if (secrets.length > NAMED_MAX)
    await warnEvenIfQuiet(context, `… and ${secrets.length - NAMED_MAX} more`);
  const them = secrets.length === 1 ? 'it' : 'them';
  const text = `Every member can read ${them} after a sync. Commit ${them} anyway`;
  return context.prompter.confirm(context, { text, flag: '--force' });
}

/**
 * For a command that changes the one file or job that it names. Runs `change` again if the user lets
 * its secret in. Throws `secret`.
 */
export async function askingAboutSecrets<Done>(
  context: Context,
  force: boolean,
  change: (takesSecrets: boolean) => Done | Promise<Done>,
): Promise<Done> {
  try {
    return await change(force);
  } catch (error) {
    if (!(error instanceof SecretError)) throw error;
    if (await confirmSecrets(context, error.secrets)) return change(true);
    // The corrected line would repeat the secret in a pipeline's log.
    throw withHint(error, say`${error.wording.hint ?? ''}; to commit it this once, add --force`);
  }
}

/** The files among `refused` that the user lets in. */
export async function askAboutRefusedSecrets(
  context: Context,
  refused: readonly HeldPath[],
  isEdit: (path: string) => boolean,
): Promise<readonly string[]> {
  const secrets = refused.flatMap(({ path, looksLike }) =>
    looksLike === undefined ? [] : { path, looksLike, isEdit: isEdit(path) },
  );
  const allowed: string[] = [];
  for (const some of secrets.length > ASKED_MAX ? [secrets] : secrets.map((each) => [each]))
    if (await confirmSecrets(context, some)) allowed.push(...some.map(({ path }) => path));
  return allowed;
}

/** Returns the `allowedSecrets` for a commit of the changes on disk. `forced` need no question. */
export async function askAboutSecretsOnDisk(
  context: Context,
  work: WorkCopy,
  under?: readonly string[],
  forced: readonly string[] = [],
): Promise<ReadonlySet<string>> {
  const allowed = new Set(forced);
  if (!context.interactive) return allowed;
  const { changes, refused } = await work.status(under);
  const edited = new Set(changes.map(({ path }) => path));
  const open = refused.filter(({ path }) => !allowed.has(path));
  const asked = await askAboutRefusedSecrets(context, open, (path) => edited.has(path));
  return new Set([...forced, ...asked]);
}
