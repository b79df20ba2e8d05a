/** `wn id --passphrase`: sets, changes or removes the passphrase of the device's key. */
import { nextStepOf, rethrowIfBug, withHint, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { commandName } from '../../core/hints/commandName.js';
import { HOME_FILE_BYTES_MAX } from '../../core/limits.js';
import { say, type UserText } from '../../core/phrase.js';
import {
  isDeviceKeyProtected,
  lastingHomeFolder,
  setDevicePassphrase,
  type NamedDeviceKey,
} from '../../node/home.js';
import { passphraseIn } from '../../node/passphraseSources.js';
import { isTerminal } from '../../node/tty.js';
import { keyFailureInBackground } from '../schedule/unattendedLogins.js';
import type { Context } from '../workspace/context.js';
import { readStdin } from '../workspace/input.js';
import { findRepositoryOrNull } from '../workspace/location.js';
import { deviceKey, deviceKeyFolder } from '../workspace/repository.js';

export interface PassphraseChange {
  readonly passphrase: 'set' | 'changed' | 'removed' | 'none';
  /** Present if nothing but a terminal can open the key now. */
  readonly warning?: UserText;
}

export async function changePassphrase(
  context: Context,
  isWanted: boolean,
): Promise<PassphraseChange & { readonly key: NamedDeviceKey }> {
  // Without a lasting home, each copy carries the key, and those files would stay unprotected.
  lastingHomeFolder(context.env);
  const location = findRepositoryOrNull(context.cwd, context.env);
  const key = await deviceKey(context, location);
  const folder = deviceKeyFolder(context, location);
  const wasProtected = isDeviceKeyProtected(folder);
  if (!isWanted && !wasProtected) return { key, passphrase: 'none' };
  const wanted = isWanted ? await newPassphrase(context) : null;
  await setDevicePassphrase(folder, key, wanted, context.rng).catch((error: unknown) => {
    const failure = rethrowIfBug(error);
    const next = nextStepOf(failure) ?? `check that you can write to ${folder}`;
    throw withHint(failure, say`the key is safe; ${next}`);
  });
  if (!isWanted) return { key, passphrase: 'removed' };
  const failure = await keyFailureInBackground(context, location);
  const warning =
    failure &&
    say`${commandName('up')} and schedules can’t open the key yet; ${failure.wording.hint ?? ''}`;
  return { key, passphrase: wasProtected ? 'changed' : 'set', ...(warning && { warning }) };
}

async function newPassphrase(context: Context): Promise<string> {
  const { prompter } = context;
  const isTyped = context.interactive || isTerminal(0);
  // Read as standard input, the passphrase would show on the screen.
  if (isTyped && !context.canAsk) {
    throw new WnError('usage', 'wn doesn’t ask for a passphrase in CI or in the background', {
      safe: 'nothing was changed',
      hint: 'give the new passphrase on standard input',
    });
  }
  const passphrase = isTyped
    ? await prompter.secret(context, 'New passphrase:')
    : passphraseIn(await readStdin(context, HOME_FILE_BYTES_MAX));
  if (passphrase === '') {
    throw new WnError('usage', 'the new passphrase is empty', {
      safe: 'nothing was changed',
      hint: say`type one, or give it on standard input; to remove the passphrase: ${wn('id', { 'no-passphrase': true })}`,
    });
  }
  if (!isTyped || passphrase === (await prompter.secret(context, 'Repeat it:'))) return passphrase;
  throw new WnError('usage', 'the two passphrases differ', {
    safe: 'nothing was changed',
    hint: 'type the same passphrase at both questions',
  });
}
