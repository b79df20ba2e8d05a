/** Decides which workspaces are kept warm, and starts the process for them. */
import { dirname, join } from 'node:path';
import { tryOr } from '../../core/errors.js';
import type { Environment } from '../../core/ports.js';
import { realPathOrNull } from '../../node/disk/nativePaths.js';
import { deviceHomeFolder, isHomeTemporary } from '../../node/home.js';
import { spawnInBackground } from '../../node/system/childProcess.js';
import { SYSTEM } from '../../node/system/current.js';
import { mayHaveEqualCallers, processWideVariables } from '../../node/warm/equalCaller.js';
import { letGoOfWorkspaces } from '../../node/warm/letGo.js';
import { ADDRESS_FILE } from '../../node/warm/protocol.js';
import { SETTINGS, settingOf, type Config } from '../../repo/config/api.js';
import { wnProgram } from '../schedule/systemJob.js';
import { UpRegistry } from '../up/registry.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';

const SETTING = 'core.keepWarm';
/** The process gets no secrets of the command that happens to start it. */
const START_VARIABLES = ['PATH', 'XDG_RUNTIME_DIR', 'XDG_CACHE_HOME', 'WN_UNPACK_DIR', 'TMPDIR'];

/** The seconds that the user has given in `WN_KEEP_WARM` or the setting. Null if neither is set. */
function chosenSeconds(env: Environment, config: Config): number | null {
  const variable = SETTINGS[SETTING].parse(env['WN_KEEP_WARM'] ?? '');
  return variable ?? (SETTING in config.settings ? settingOf(config, SETTING) : null);
}

function isLocal(path: string): boolean {
  return tryOr('unknown', () => SYSTEM.files.networkFileSystem(path)) === null;
}

/**
 * The time for which a command keeps its workspace warm, or 0. Without the user's choice, only a
 * person at a terminal begins that, and only where the process can tell whether a caller is sandboxed.
 */
export function warmSeconds(
  { env, interactive }: Pick<Context, 'env' | 'interactive'>,
  { replica, location }: Repository,
  isWarm = false,
): number {
  const chosen = chosenSeconds(env, replica.config);
  if (chosen !== null) return chosen;
  const isWanted = isWarm || (interactive && SYSTEM.programs.showsRights && isLocal(location.root));
  return isWanted ? SETTINGS[SETTING].default : 0;
}

/** Otherwise the process would keep its connections until the next command. */
export async function stopKeepingWarm({ env }: Context, { location }: Repository): Promise<void> {
  await letGoOfWorkspaces(env, realPathOrNull(location.root) ?? location.root);
}

/** Starts the process unless one runs. Doesn't wait for it, and ignores failures, which only cost time. */
export async function startWarmProcess(context: Context, repository: Repository): Promise<void> {
  const { env } = context;
  const seconds = warmSeconds(context, repository);
  if (seconds === 0 || isHomeTemporary(env) || process.execArgv.length > 0) return;
  const home = deviceHomeFolder(env);
  if (!isLocal(home) || !mayHaveEqualCallers()) return;
  const lock = async () => new UpRegistry(context).lockCommands();
  const unlock = await lock().catch(() => null);
  if (unlock === null) return;
  unlock();
  const [program = '', ...args] = wnProgram(env);
  const names = [...START_VARIABLES, ...SYSTEM.programs.neededVariables];
  const variables = {
    ...Object.fromEntries(names.map((name) => [name, env[name]])),
    ...processWideVariables(env),
    ...{ WN_HOME: home, WN_KEEP_WARM: String(seconds) },
  };
  // Not in the workspace, whose drive could then not be ejected.
  const cwd = join(home, dirname(ADDRESS_FILE));
  const words = [...args, 'up', '--warm', repository.location.root];
  tryOr(undefined, () => spawnInBackground(program, words, { cwd, env: variables }));
}
