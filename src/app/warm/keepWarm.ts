/** Decides which workspaces are kept warm, and starts the process for them. */
import { dirname, join, parse } from 'node:path';
import { tryOr } from '../../core/errors.js';
import type { Environment } from '../../core/ports.js';
import { ensureFolder } from '../../node/disk/durable.js';
import { realPathOrNull } from '../../node/disk/nativePaths.js';
import { checkHomeOwner } from '../../node/disk/trustedRoot.js';
import { deviceHomeFolder, isHomeTemporary } from '../../node/home.js';
import { spawnInBackground } from '../../node/system/childProcess.js';
import { SYSTEM } from '../../node/system/current.js';
import { hasControllingTerminal, terminalOf } from '../../node/tty.js';
import { mayHaveEqualCallers, processWideVariables } from '../../node/warm/equalCaller.js';
import { isWarmProcessRunning, letGoOfWorkspaces } from '../../node/warm/askProcess.js';
import { ADDRESS_FILE } from '../../node/warm/protocol.js';
import { SETTINGS, settingOf, type Config } from '../../repo/config/api.js';
import { wnProgram } from '../schedule/systemJob.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';

const SETTING = 'core.keepWarm';
/** The process gets no secrets of the command that happens to start it. */
const START_VARIABLES = ['PATH', 'XDG_RUNTIME_DIR', 'XDG_CACHE_HOME', 'WN_UNPACK_DIR', 'TMPDIR'];

/** Passes `Stay.terminal` to a new process. Absent if the user has chosen the time. */
const TERMINAL_VARIABLE = 'WARM_TERMINAL';

/** How long a command keeps its workspace warm. */
export interface Stay {
  /** Counts from the end of the command. 0 if the workspace isn't kept. */
  readonly seconds: number;
  /** True unless the user has chosen the time. The stay then ends with the last terminal that has used it. */
  readonly endsWithTerminal: boolean;
  /** The command's own, if it has one. */
  readonly terminal: string | null;
}

/** The seconds that the user has given in `WN_KEEP_WARM` or the setting. Null if neither is set. */
function chosenSeconds(env: Environment, config: Config): number | null {
  const variable = SETTINGS[SETTING].parse(env['WN_KEEP_WARM'] ?? '');
  return variable ?? (SETTING in config.settings ? settingOf(config, SETTING) : null);
}

function isLocal(path: string): boolean {
  return tryOr('unknown', () => SYSTEM.files.networkFileSystem(path)) === null;
}

/**
 * Without the user's choice, only a person at a terminal begins a stay, and only where the process can
 * tell whether a caller is sandboxed. `isHeld` says that an open terminal has begun one already.
 */
export function stayOf(
  { env, interactive }: Pick<Context, 'env' | 'interactive'>,
  { replica, location }: Repository,
  terminal: string | null,
  isHeld = false,
): Stay {
  const chosen = chosenSeconds(env, replica.config);
  if (chosen !== null) return { seconds: chosen, endsWithTerminal: false, terminal };
  const mayBegin = interactive && terminal !== null && SYSTEM.programs.showsRights;
  const isWanted = isHeld || (mayBegin && isLocal(location.root));
  return { seconds: isWanted ? SETTINGS[SETTING].default : 0, endsWithTerminal: true, terminal };
}

/** In a new process: the stay of the command that has started it. */
export function firstStayOf(env: Environment): Stay {
  const terminal = env[TERMINAL_VARIABLE] ?? null;
  return { seconds: Number(env['WN_KEEP_WARM']), endsWithTerminal: terminal !== null, terminal };
}

/** Otherwise the process would keep its connections until the next command. */
export async function stopKeepingWarm({ env }: Context, { location }: Repository): Promise<void> {
  await letGoOfWorkspaces(env, realPathOrNull(location.root) ?? location.root);
}

/** Starts the process unless one runs. Doesn't wait for it, and ignores failures, which only cost time. */
export async function startWarmProcess(context: Context, repository: Repository): Promise<void> {
  const { env } = context;
  const terminal = hasControllingTerminal() ? terminalOf(process.pid) : null;
  const { seconds, endsWithTerminal } = stayOf(context, repository, terminal);
  if (seconds === 0 || isHomeTemporary(env) || process.execArgv.length > 0) return;
  const home = deviceHomeFolder(env);
  if (!isLocal(home) || !mayHaveEqualCallers() || (await isWarmProcessRunning(env))) return;
  const [program = '', ...args] = wnProgram(env);
  const names = [...START_VARIABLES, ...SYSTEM.programs.neededVariables];
  const variables = {
    ...Object.fromEntries(names.map((name) => [name, env[name]])),
    ...processWideVariables(env),
    ...{ WN_HOME: home, WN_KEEP_WARM: String(seconds) },
    ...(endsWithTerminal && terminal !== null && { [TERMINAL_VARIABLE]: terminal }),
  };
  const words = [...args, 'up', '--warm', repository.location.root];
  tryOr(undefined, () => {
    checkHomeOwner(home);
    ensureFolder(join(home, dirname(ADDRESS_FILE)));
    // In any other folder, the process would keep a drive from being unmounted.
    spawnInBackground(program, words, { cwd: parse(process.execPath).root, env: variables });
  });
}
