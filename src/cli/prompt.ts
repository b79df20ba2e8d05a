/** Asks the user at the terminal. Without one, throws an error that names the flag to use. */
import { closeSync, writeSync } from 'node:fs';
import { createInterface, type Interface, type ReadLineOptions } from 'node:readline/promises';
import { Writable, type Readable } from 'node:stream';
import { WnError } from '../core/errors.js';
import { withTerminal } from '../core/terminal.js';
import type { Context, ConfirmationQuestion } from '../app/workspace/context.js';
import { sleep } from '../core/retry.js';
import { escapeTerminal } from '../core/text/escapeTerminal.js';
import { interruptedError } from '../app/workspace/failure.js';
import { SYSTEM } from '../node/system/current.js';
import { hasControllingTerminal, openTerminalFile } from '../node/tty.js';

/** Throws `usage` without a terminal. An empty answer means no, unless `isYesUsual`. */
export async function confirm(context: Context, question: ConfirmationQuestion): Promise<boolean> {
  const { text, isYesUsual = false } = question;
  const answer = await ask(context, {
    ...question,
    text: `${text}? ${isYesUsual ? '[Y/n]' : '[y/N]'}`,
  });
  return /^y(es)?$/i.test(answer.trim() || (isYesUsual ? 'y' : 'n'));
}

/** Reads one line. Throws `usage` without a terminal, and `interrupted` at Ctrl-D. */
export function ask(context: Context, question: ConfirmationQuestion): Promise<string> {
  return askWith(context, question, (terminal, prompt) => readAnswer(context, terminal, prompt));
}

/** Lines that follow each other within this time belong to one paste. */
const PASTE_PAUSE_MS = 50;

/**
 * Like `ask`, but reads all lines of a pasted text, which would otherwise go to the shell. A terminal
 * holds an unfinished last line back, so this asks for Enter if the text `mayContinue`.
 */
export function askForPaste(
  context: Context,
  question: ConfirmationQuestion,
  mayContinue: (text: string) => boolean,
): Promise<string> {
  return askWith(context, question, async (terminal, prompt) => {
    const more: string[] = [];
    let isClosed = false;
    terminal.on('line', (line) => more.push(line)).once('close', () => (isClosed = true));
    const first = await readAnswer(context, terminal, prompt);
    for (let seen = -1; seen < more.length;) {
      seen = more.length;
      await sleep(context.clock, PASTE_PAUSE_MS);
    }
    const text = [first, ...more].join('\n');
    if (isClosed || !mayContinue(text)) return text;
    return `${text}\n${await readAnswer(context, terminal, '\nPress Enter to end the text. ')}`;
  });
}

async function askWith(
  context: Context,
  question: ConfirmationQuestion,
  read: (terminal: Interface, prompt: string) => Promise<string>,
): Promise<string> {
  if (!context.interactive) {
    throw new WnError('usage', `an answer is needed: ${question.text}`, {
      hint: `nobody can be asked here; give ${question.flag}`,
    });
  }
  return withTerminal(context, 'question', async () => {
    // After a text that was typed up to Ctrl-D, as for `--body -`, standard input gives no more lines.
    const reopened = process.stdin.readableEnded ? openTerminalInput() : null;
    const input = reopened ?? process.stdin;
    // In raw mode, a Ctrl-D that was typed before the question would get lost, and wn would wait for ever.
    const terminal = openTerminal({ input, output: process.stderr, terminal: false });
    try {
      return await read(terminal, `${escapeTerminal(question.text)} `);
    } catch (error) {
      await context.stderr.write('\n');
      throw error;
    } finally {
      terminal.close();
      reopened?.destroy();
    }
  });
}

function openTerminalInput(): Readable | null {
  const fd = openTerminalFile('input');
  return fd === null ? null : new (process.getBuiltinModule('node:tty').ReadStream)(fd);
}

async function readAnswer(context: Context, terminal: Interface, prompt: string): Promise<string> {
  const closed = new Promise<null>((resolve) => terminal.once('close', () => resolve(null)));
  const { signal } = context.interruption;
  const answer = await Promise.race([terminal.question(prompt, { signal }), closed]);
  if (answer === null) throw interruptedError();
  return answer;
}

/** Reads one line without showing it. Only call this if `canAskNow`. Throws `interrupted` at Ctrl-D. */
export function askSecret(context: Context, text: string): Promise<string> {
  return withTerminal(context, 'question', async () => {
    const { input, write, close } = secretStreams(context);
    const output = new Writable({ write: (_bytes, _encoding, done) => done() });
    // Prints the prompt only once echo is off. Otherwise the terminal would show the first keys.
    const terminal = openTerminal({ input, output, terminal: true });
    try {
      await write(`${escapeTerminal(text)} `);
      return await readAnswer(context, terminal, '');
    } finally {
      terminal.close();
      await write('\n').finally(close);
    }
  });
}

interface SecretStreams {
  readonly input: NodeJS.ReadableStream;
  readonly write: (text: string) => Promise<void>;
  readonly close: () => void;
}

/** The controlling terminal, since standard input may carry data, and standard error may go to a file. */
function secretStreams({ interactive, stderr }: Context): SecretStreams {
  const inputFd = interactive && stderr.isTty ? null : openTerminalFile('input');
  const outputFd = inputFd === null ? null : openTerminalFile('output');
  if (inputFd === null || outputFd === null)
    return { input: process.stdin, write: (text) => stderr.write(text), close: () => undefined };
  const input = new (process.getBuiltinModule('node:tty').ReadStream)(inputFd);
  return {
    input,
    write: async (text) => void writeSync(outputFd, text),
    close: () => (input.destroy(), closeSync(outputFd)),
  };
}

function openTerminal(options: Partial<ReadLineOptions>): Interface {
  const terminal = createInterface({ input: process.stdin, ...options });
  // In line mode, Ctrl-C goes to readline. The terminal would have signalled the whole job, so that
  // a script stops, too.
  const job = SYSTEM.programs.hasProcessGroups && hasControllingTerminal() ? 0 : process.pid;
  terminal.on('SIGINT', () => process.kill(job, 'SIGINT'));
  return terminal;
}
