/** Shows a notification on the desktop, with the program that each system has for that. */
import type { Environment } from '../core/ports.js';
import { spawn } from './system/childProcess.js';
import { SYSTEM } from './system/current.js';

const TEXT_CHARS_MAX = 400;
const TIMEOUT_MS = 15_000;

/** Does nothing where there is no desktop or no such program, as on a server. */
export function showDesktopNotification(
  title: string,
  text: string,
  env: Environment,
): Promise<void> {
  const { words, variables } = SYSTEM.programs.notification(oneLine(title), oneLine(text));
  const [program = '', ...args] = words;
  const options = { env: { ...env, ...variables }, timeout: TIMEOUT_MS, windowsHide: true };
  return new Promise((resolve) => {
    spawn(program, args, { ...options, stdio: 'ignore' })
      .once('error', () => resolve())
      .once('exit', () => resolve());
  });
}

function oneLine(text: string): string {
  const characters = [...text.replace(/\p{Cc}/gu, ' ')];
  return characters.length > TEXT_CHARS_MAX
    ? `${characters.slice(0, TEXT_CHARS_MAX).join('')}…`
    : characters.join('');
}
