/** What a cold command may ask of the warm process. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../core/errors.js';
import type { Environment } from '../../core/ports.js';
import { realPathOrNull } from '../disk/nativePaths.js';
import { deviceHomeFolder } from '../home.js';
import {
  ADDRESS_FILE,
  callWarmProcess,
  FRAME,
  readAddress,
  type KeptWorkspace,
  type WarmAddress,
} from './protocol.js';
import { connectQuickly } from './quickSocket.js';

/** A process that is stopped, or in a long computation, holds the caller up only this long. */
const ANSWER_MS = 2_000;

/** Also true for a process that is stopped or busy, since the kernel takes the call. */
export async function isWarmProcessRunning(env: Environment): Promise<boolean> {
  const address = addressOf(env);
  const socket = address && (await connectQuickly(address.socket));
  socket?.destroy();
  return socket !== null;
}

/**
 * A null `root` means all. A process that keeps no other workspace ends, once it has finished its
 * command. Returns the folders that were warm.
 */
export async function letGoOfWorkspaces(
  env: Environment,
  root: string | null,
): Promise<readonly string[]> {
  const roots = await ask<string[]>(env, FRAME.letGo, root ?? '');
  // A process that is stopped with its client ends as soon as it sees that nobody can call it.
  if (roots === null && (await isWarmProcessRunning(env)))
    tryOr(undefined, () => rmSync(join(deviceHomeFolder(env), ADDRESS_FILE)));
  return roots ?? [];
}

/** Null unless the workspace is warm now. */
export function askWhatIsKept(env: Environment, root: string): Promise<KeptWorkspace | null> {
  return ask(env, FRAME.describe, realPathOrNull(root) ?? root);
}

function addressOf(env: Environment): WarmAddress | null {
  return readAddress(join(deviceHomeFolder(env), ADDRESS_FILE));
}

async function ask<Answer>(env: Environment, kind: number, text: string): Promise<Answer | null> {
  const address = addressOf(env);
  const call = address && (await callWarmProcess(address, ANSWER_MS));
  if (call === null) return null;
  const timer = setTimeout(() => call.frames.destroy(), ANSWER_MS);
  call.frames.send(kind, text);
  const answer = await call.frames.next();
  clearTimeout(timer);
  call.frames.destroy();
  return answer && (JSON.parse(String(answer.bytes)) as Answer | null);
}
