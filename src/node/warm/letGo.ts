/** Makes the warm process forget workspaces: for `wn down`, after a purge, and before `wn up` takes over. */
import { join } from 'node:path';
import type { Environment } from '../../core/ports.js';
import { deviceHomeFolder } from '../home.js';
import { ADDRESS_FILE, callWarmProcess, FRAME, readAddress } from './protocol.js';

/** A process that is stopped, or in a long computation, holds the caller up only this long. */
const ANSWER_MS = 2_000;

/**
 * A null `root` means all. A process that only kept those warm ends, once it has finished its
 * command. Returns the folders that were warm.
 */
export async function letGoOfWorkspaces(
  env: Environment,
  root: string | null,
): Promise<readonly string[]> {
  const address = readAddress(join(deviceHomeFolder(env), ADDRESS_FILE));
  const call = address && (await callWarmProcess(address, ANSWER_MS));
  if (call === null) return [];
  const timer = setTimeout(() => call.frames.destroy(), ANSWER_MS);
  call.frames.send(FRAME.letGo, root ?? '');
  const answer = await call.frames.next();
  clearTimeout(timer);
  call.frames.destroy();
  return answer === null ? [] : (JSON.parse(String(answer.bytes)) as string[]);
}
