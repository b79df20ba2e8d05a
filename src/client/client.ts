/**
 * Asks the warm process to run a command. `bin/load.js` calls this before it loads the program, so the
 * build gives it a small file of its own.
 */
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { standardStream, type StandardStream } from '../node/standardStreams.js';
import { isTerminal } from '../node/tty.js';
import { buildMark } from '../node/warm/build.js';
import {
  callWarmProcess,
  describeUser,
  FRAME,
  readAddress,
  WARM_COMMANDS,
  type Call,
  type ColdStart,
  type RunRequest,
} from '../node/warm/protocol.js';
import { WarmCommand, type ShowInPager } from './warmCommand.js';

/** With the client's own start, a process that doesn't answer costs less than 100 ms. */
const ANSWER_MS = 60;
const NAME_FILE = '/proc/self/comm';

/** Null if the command has run, and `process.exitCode` is set. Never rejects. */
export async function runWarm(
  addressFile: string,
  argv: readonly string[],
  showInPager: ShowInPager,
): Promise<ColdStart | null> {
  // Options of Node.js, such as that for a profile, are meant for the process that does the work.
  if (process.execArgv.length > 0 || !argv.some((word) => WARM_COMMANDS.includes(word))) return {};
  // The cold command reports what is wrong, such as a deleted current folder or a closed output.
  const command = await begin(addressFile, argv, showInPager).catch(() => null);
  return command === null ? {} : command.follow();
}

async function begin(
  addressFile: string,
  argv: readonly string[],
  showInPager: ShowInPager,
): Promise<WarmCommand | null> {
  const { env, pid } = process;
  const address = readAddress(addressFile);
  if (address === null) return null;
  const [stdout, stderr] = [standardStream(1, isTerminal(1)), standardStream(2, isTerminal(2))];
  stdout.check();
  const request: RunRequest = {
    ...{ pid, argv, env, cwd: process.cwd(), build: buildMark(), user: describeUser() },
    columns: [isTerminal(0) ? 0 : null, widthOf(stdout), widthOf(stderr)],
    hasControllingTerminal: hasControllingTerminal(),
  };
  const call = await callWarmProcess(address, ANSWER_MS);
  if (call === null) return null;
  const onHeard = proveProcessId(call);
  call.frames.send(FRAME.run, JSON.stringify(request));
  return new WarmCommand(call, { stdout, stderr, showInPager, onHeard });
}

function widthOf({ isTty, columns }: StandardStream): number | null {
  return isTty ? (columns ?? 0) : null;
}

function hasControllingTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', 'r+'));
    return true;
  } catch {
    return false;
  }
}

/** Only a process itself can change its name. Returns the function that changes it back. */
function proveProcessId({ welcome: { challenge }, frames }: Call): () => void {
  if (challenge === null) return () => undefined;
  try {
    const name = readFileSync(NAME_FILE, 'latin1').trimEnd();
    writeFileSync(NAME_FILE, challenge);
    return () => writeFileSync(NAME_FILE, name, 'latin1');
  } catch (error) {
    frames.destroy();
    throw error;
  }
}
