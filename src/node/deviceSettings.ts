/** Reads and writes `settings.json` in the device's home: settings that hold for all workspaces. */
import { join } from 'node:path';
import { utf8 } from '../core/bytes.js';
import { parseJson } from '../core/encoding/json.js';
import { orNull, WnError } from '../core/errors.js';
import type { Environment } from '../core/ports.js';
import { splitAbsolutePaths } from '../core/text/absolutePaths.js';
import { machineMark } from './disk/copyIdentity.js';
import { ensureFolder, replaceFileAtomically } from './disk/durable.js';
import { toFileError } from './disk/faults.js';
import { declareOnlyWriter } from './disk/networkDrives.js';
import { readConfigFile } from './disk/readFile.js';
import { checkHomeOwner } from './disk/trustedRoot.js';
import { deviceHomeFolder } from './home.js';

const SETTINGS_FILE = 'settings.json';

/** Machines can share a home folder, so each stores this setting under a name of its own. */
const PER_MACHINE = 'disk.onlyWriter';

function storedName(name: string): string {
  return name === PER_MACHINE ? `${name}@${machineMark()}` : name;
}

export function readDeviceSettings(env: Environment): Readonly<Record<string, unknown>> {
  const stored = { ...readStored(env) };
  delete stored[PER_MACHINE];
  const hasOne = Object.keys(stored).some((name) => name.startsWith(PER_MACHINE));
  const own = hasOne ? stored[storedName(PER_MACHINE)] : undefined;
  return own === undefined ? stored : { ...stored, [PER_MACHINE]: own };
}

/** The command that prints the passphrase of the device's key. Empty if there is none, or a file has it. */
export function passphraseCommandOf(env: Environment): string {
  const { WN_PASSPHRASE_COMMAND: variable, WN_PASSPHRASE_FILE: file } = env;
  const line = variable ?? (file ? '' : readStored(env)['key.passphraseCommand']);
  return typeof line === 'string' ? line : '';
}

/** Lets this process write on the network drives that `disk.onlyWriter` or `WN_ONLY_WRITER` allow. */
export function applyOnlyWriterSetting(env: Environment): void {
  declareOnlyWriter(() => {
    if (env['WN_ONLY_WRITER'] === '1') return 'all';
    const setting = orNull(() => readDeviceSettings(env))?.[PER_MACHINE];
    return typeof setting === 'string' ? splitAbsolutePaths(setting) : [];
  });
}

/** Throws `usage` for a typo, since the next change of a setting would otherwise drop all others. */
function readStored(env: Environment): Readonly<Record<string, unknown>> {
  const file = join(deviceHomeFolder(env), SETTINGS_FILE);
  const stored = parseJson(readConfigFile(file)?.trim() || '{}');
  if (stored !== undefined) return { ...(stored as object) };
  throw new WnError('usage', `${file} isn’t valid JSON`, {
    hint: 'correct it, or remove it to go back to the default settings',
  });
}

/** A null `value` removes the setting. */
export async function writeDeviceSetting(
  env: Environment,
  name: string,
  value: string | number | boolean | null,
): Promise<void> {
  const home = deviceHomeFolder(env);
  const settings = { ...readStored(env), [storedName(name)]: value ?? undefined };
  try {
    checkHomeOwner(home);
    ensureFolder(home);
    const text = `${JSON.stringify(settings, null, 2)}\n`;
    await replaceFileAtomically(join(home, SETTINGS_FILE), utf8(text));
  } catch (error) {
    throw toFileError(error, home);
  }
}
