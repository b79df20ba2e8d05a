/** Asks the user at the terminal. Without one, throws an error that names the flag to use. */
import { createInterface, type Interface, type ReadLineOptions } from 'node:readline/promises';
import { Writable } from 'node:stream';
import { WnError } from '../core/errors.js';
import { withTerminal } from '../core/terminal.js';
import type { Context, ConfirmationQuestion } from '../app/workspace/context.js';
import { escapeTerminal } from '../core/text/escapeTerminal.js';

/** Throws `usage` without a terminal. An empty answer means no. */
export async function confirm(context: Context, question: ConfirmationQuestion): Promise<boolean> {
  const answer = await ask(context, { ...question, text: `${question.text}? [y/N]` });
  return /^y(es)?$/i.test(answer.trim());
}

/** Reads one line. Throws `usage` without a terminal. */
export async function ask(context: Context, question: ConfirmationQuestion): Promise<string> {
  if (!context.interactive) {
    throw new WnError('usage', `an answer is needed: ${question.text}`, {
      hint: `nobody can be asked here; give ${question.flag}`,
    });
  }
  return withTerminal(context, 'question', () => {
    const terminal = openTerminal({ output: process.stderr });
    const { signal } = context.interruption;
    const line = terminal.question(`${escapeTerminal(question.text)} `, { signal });
    return line.finally(() => terminal.close());
  });
}

/** Reads one line without showing it. Only call this with a terminal. */
export async function askSecret(context: Context, text: string): Promise<string> {
  const output = new Writable({ write: (_bytes, _encoding, done) => done() });
  // Prints the prompt only once echo is off. Otherwise the terminal would show the first keys.
  const terminal = openTerminal({ output, terminal: true });
  try {
    await context.stderr.write(`${escapeTerminal(text)} `);
    return await terminal.question('', { signal: context.interruption.signal });
  } finally {
    terminal.close();
    await context.stderr.write('\n');
  }
}

function openTerminal(options: Pick<ReadLineOptions, 'output' | 'terminal'>): Interface {
  const terminal = createInterface({ input: process.stdin, ...options });
  // In line mode, Ctrl-C goes to readline instead of the process.
  terminal.on('SIGINT', () => process.kill(process.pid, 'SIGINT'));
  return terminal;
}
