/** A person at a host's terminal, who answers each question for a secret. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { stripVTControlCharacters } from 'node:util';
import type { Host } from './hosts.js';
import { CTRL_C } from './shellWindow.js';

export const SECRET = 'open sesame';
const QUESTION = /(Enter passphrase for [^:\n]*|\S+'s password|Passphrase of this device’s key): /g;

/** A row that moves the cursor's row down, and leaves it whole. */
const INSERTED_ROW = new RegExp(String.raw`\x1bD\x1b\[A\x1b7\x1b\[L\r([^\x1b]*)\x1b8\x1bD`, 'g');

export interface TypedLine {
  readonly exit: number;
  /** What is left on the screen. */
  readonly screen: string;
  readonly questions: readonly string[];
}

export interface Typing {
  /** How long the person looks at a question. Nothing may be written to the terminal meanwhile. */
  readonly thinkMs?: number;
  readonly answer?: string;
  /** Keys to press once the screen shows a text. */
  readonly keys?: readonly (readonly [shown: string, keys: string])[];
  readonly variables?: Readonly<Record<string, string>>;
}

/** Needs util-linux's `script`, which makes the terminal. */
export async function typeLine(host: Host, line: string, typing: Typing = {}): Promise<TypedLine> {
  const { thinkMs = 100, answer = SECRET, variables } = typing;
  const keys = [...(typing.keys ?? [])];
  const env = { LANG: 'C.UTF-8', TERM: 'xterm', PAGER: 'cat', SHELL: '/bin/bash', ...variables };
  const LINE = `stty cols 100; trap : INT; set -o pipefail; ${line}`;
  const child = host.spawn('exec script -qec "$LINE" /dev/null', { ...env, LINE });
  let written = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => (written += text));
  let isRunning = true;
  const closed = once(child, 'close').finally(() => (isRunning = false));
  const questions: string[] = [];
  try {
    while (isRunning) {
      await sleep(20);
      if (keys[0] !== undefined && written.includes(keys[0][0]))
        child.stdin.write(keys.shift()![1]);
      const asked = [...written.matchAll(QUESTION)][questions.length];
      // The person waits after Ctrl-C, even if ssh begins another question before it has ended.
      if (asked === undefined || (answer === CTRL_C && questions.length > 0)) continue;
      questions.push(asked[1]!);
      await sleep(thinkMs);
      const since = written.slice(asked.index + asked[0].length).replace(INSERTED_ROW, '');
      assert.equal(
        since,
        '',
        `${line}: this was written over “${asked[1]}”: ${JSON.stringify(since)}`,
      );
      child.stdin.write(`${answer}\n`);
    }
  } finally {
    child.kill();
  }
  const [exit] = (await closed) as [number];
  const lines = stripVTControlCharacters(written.replace(INSERTED_ROW, '\n$1\n'))
    .replace(/\r+\n/g, '\n')
    .split('\n');
  return { exit, questions, screen: lines.map((each) => each.split('\r').at(-1)).join('\n') };
}
