/** Gets the passphrase of a protected key: from the user's command or file, or else at the terminal. */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { canAskNow, withTerminal } from '../../core/terminal.js';
import type { DeviceKeyPair, LockedKey } from '../../node/opensshKey.js';
import { passphraseCommandOf } from '../../node/deviceSettings.js';
import { readPassphraseFile, runPassphraseCommand } from '../../node/passphraseSources.js';
import { messageLine, type Context } from './context.js';
import { interruptedError } from './failure.js';

/** Leaves time for a key store's dialogue. A schedule must not wait for one for ever. */
const COMMAND_MS = 60_000;
const TRIES_MAX = 3;

const SET_PASSPHRASE_COMMAND = say`name a command that prints it: ${wn('config', ['key.passphraseCommand', 'COMMAND'])}`;

/** A process unlocks each key once. Throws `denied`, or `not_found` for a missing file. */
export function unlockKey(context: Context, locked: LockedKey): Promise<DeviceKeyPair> {
  const { unlockedKeys } = context;
  const known = unlockedKeys?.get(locked.publicPart);
  if (known !== undefined) return known;
  const key = unlock(context, locked);
  unlockedKeys?.set(locked.publicPart, key);
  // `wn up` tries again, as when the key store opens only after the login.
  key.catch(() => unlockedKeys?.delete(locked.publicPart));
  return key;
}

async function unlock(context: Context, locked: LockedKey): Promise<DeviceKeyPair> {
  // The file of the passphrase may be one of the caller's descriptors.
  if (passphraseCommandOf(context.env) === '') context.warm?.handBack('the key has a passphrase');
  const stored = await unlockByCommandOrFile(context, locked).catch(rethrowIfBug);
  if (stored !== null && !(stored instanceof WnError)) return stored;
  if (context.interruption.signal.aborted) throw interruptedError();
  if (!canAskNow(context)) {
    throw (
      stored ??
      new WnError('denied', 'the device key is encrypted and there is no passphrase', {
        hint: say`a schedule or a script can’t ask for it; put the passphrase in a file and name the file in WN_PASSPHRASE_FILE, or ${SET_PASSPHRASE_COMMAND}`,
      })
    );
  }
  if (stored !== null) await context.stderr.write(messageLine(context.stderr, stored.message));
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const text = tries === 0 ? 'Passphrase of this device’s key:' : 'Wrong passphrase. Try again:';
    const key = await locked.open(await context.prompter.secret(context, text));
    if (key !== null) return key;
  }
  throw wrongPassphrase('the key is unchanged; run the command again');
}

/** Null if the user has named neither. */
async function unlockByCommandOrFile(
  context: Context,
  locked: LockedKey,
): Promise<DeviceKeyPair | null> {
  const { WN_PASSPHRASE_FILE: file, WN_PASSPHRASE_COMMAND: variable } = context.env;
  const line = passphraseCommandOf(context.env);
  if (line === '' && !file) return null;
  const ofCommand = variable
    ? 'correct WN_PASSPHRASE_COMMAND or unset it'
    : say`check the key store, or ${SET_PASSPHRASE_COMMAND}`;
  const hint = line === '' ? 'correct the file that WN_PASSPHRASE_FILE names' : ofCommand;
  const passphrase =
    line === '' ? readPassphraseFile(file!) : await passphraseFromCommand(context, line, hint);
  const key = await locked.open(passphrase);
  if (key === null) throw wrongPassphrase(hint);
  return key;
}

async function passphraseFromCommand(
  context: Context,
  line: string,
  hint: UserText,
): Promise<string> {
  const { env, clock, interruption } = context;
  const mayAsk = canAskNow(context);
  const late = new AbortController();
  const cancel = mayAsk ? null : clock.after(COMMAND_MS, () => late.abort());
  const signal = AbortSignal.any([late.signal, interruption.signal]);
  const run = () => runPassphraseCommand({ line, env, mayAsk, signal });
  const answer = await (mayAsk ? withTerminal(context, 'question', run) : run());
  cancel?.();
  if ('passphrase' in answer) return answer.passphrase;
  const message = `the command for the passphrase of the device key ${answer.why}`;
  throw new WnError('denied', message, { hint });
}

function wrongPassphrase(hint: UserText): WnError {
  return new WnError('denied', 'the device key could not be decrypted: wrong passphrase?', {
    hint,
  });
}
