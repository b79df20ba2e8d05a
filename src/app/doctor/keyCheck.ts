/** The check of `wn doctor` for a key with a passphrase. Other keys get no line. */
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { rethrowIfBug, tryOr, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { commandName } from '../../core/hints/commandName.js';
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import { say, type UserText } from '../../core/phrase.js';
import { pathInside } from '../../node/disk/nativePaths.js';
import { isOpenToOthers } from '../../node/disk/trustedRoot.js';
import { isDeviceKeyProtected } from '../../node/home.js';
import { repairOf } from '../findings/finding.js';
import { readSchedules, scheduleAgainCommand } from '../schedule/schedule.js';
import { keyFailureInBackground } from '../schedule/unattendedLogins.js';
import { readVariables, withoutEndedAgent } from '../schedule/variables.js';
import { loginVariablesFile } from '../up/service.js';
import { UpRegistry } from '../up/registry.js';
import { withoutQuestions, type Context } from '../workspace/context.js';
import { deviceKey, deviceKeyFolder, type Repository } from '../workspace/repository.js';
import { orOk, problem, warning, type Finding } from './finding.js';

export async function checkKey(context: Context, here: Repository): Promise<readonly Finding[]> {
  const { location } = here;
  const isProtected = isDeviceKeyProtected(deviceKeyFolder(context, location));
  const files = [context.env['WN_PASSPHRASE_FILE']];
  const findings: Finding[] = [];
  for (const { who, file, again } of isProtected ? backgroundRuns(context, here) : []) {
    const stored = readVariables(file);
    if (stored === null) continue;
    files.push(stored['WN_PASSPHRASE_FILE']);
    const failure = await keyFailureInBackground(context, location, withoutEndedAgent(stored));
    if (failure === null) continue;
    const repair = say`${repairOf(failure, say`see ${wn('help', ['id'])}`)}; then: ${again}`;
    findings.push(problem(`for ${who}, ${failure.message}`, repair));
  }
  for (const file of new Set(files.flatMap((one) => (one ? resolve(one) : []))))
    findings.push(...checkPassphraseFile(file, location.root));
  return isProtected ? orOk(findings, 'has a passphrase') : findings;
}

/** Null if this process can use the key. */
export async function lockedKeyError(
  context: Context,
  { location }: Repository,
): Promise<WnError | null> {
  if (!isDeviceKeyProtected(deviceKeyFolder(context, location))) return null;
  const key = await deviceKey(withoutQuestions(context), location).catch(rethrowIfBug);
  return key instanceof WnError ? key : null;
}

interface BackgroundRun {
  readonly who: string;
  /** The file with its variables. */
  readonly file: string;
  /** The command that stores the variables again. */
  readonly again: UserText;
}

function backgroundRuns(context: Context, { location }: Repository): readonly BackgroundRun[] {
  const { root } = new UpRegistry(context).registrationOf(location.root);
  return [
    ...readSchedules(context, location).flatMap((schedule) => {
      const [file, again] = [schedule.variables?.file, scheduleAgainCommand(schedule)];
      return file === undefined ? [] : { who: 'the schedule', file, again };
    }),
    {
      who: `the next start of ${commandName('up')}`,
      file: loginVariablesFile(context.env, root),
      again: wn('up'),
    },
  ];
}

function checkPassphraseFile(file: string, root: string): readonly Finding[] {
  const stat = tryOr(null, () => statSync(file));
  if (stat?.isFile() !== true) return [];
  const what = `the passphrase file ${file}`;
  if (pathInside(root, file) !== null) {
    const repair = say`move it out, and if it was committed, change the passphrase: ${wn('id', { passphrase: true })}`;
    return [warning(`${what} is in the workspace, which other devices can read`, repair)];
  }
  return isOpenToOthers(file, stat)
    ? [warning(`other users can read ${what}`, `chmod 600 ${shellQuoteIfNeeded(file)}`)]
    : [];
}
