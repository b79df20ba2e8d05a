/** `wn join` without an argument takes a whole mail that is pasted at its question. */
import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { readJoinArgument } from '../../src/cli/options/joinArgument.js';
import { encodeLine } from '../../src/core/encoding/mailedLine.js';
import type { Clock } from '../../src/core/ports.js';
import { nodeClock } from '../../src/node/clock.js';
import { memoryContext } from './memory.js';

const TICKET = encodeLine({ kind: 'ticket', lengthBytes: 2 }, new Uint8Array(90).fill(7));

/** Pastes `text`, and presses Enter if wn asks for it. Returns the text that wn has read. */
async function paste(text: string): Promise<string> {
  const keys = new PassThrough();
  const [stdin, write] = [Object.getOwnPropertyDescriptor(process, 'stdin')!, process.stderr.write];
  Object.defineProperty(process, 'stdin', { value: keys, configurable: true });
  process.stderr.write = (prompt) => {
    setImmediate(() => keys.write(String(prompt).includes('Press Enter') ? '\n' : text));
    return true;
  };
  const clock: Clock = { ...nodeClock, after: (_ms, run) => nodeClock.after(0, run) };
  try {
    const given = await readJoinArgument(memoryContext({ interactive: true, clock }), []);
    return 'ticket' in given ? given.ticket.text : given.words.join(' ');
  } finally {
    process.stderr.write = write;
    Object.defineProperty(process, 'stdin', stdin);
  }
}

describe('the question of wn join', () => {
  it('reads all lines of a mail, so that none goes to the shell', async () => {
    const mail = `Hi Ben,\n\n${TICKET}\n\nAnn`;
    assert.equal(await paste(`${mail}\n`), mail);
  });

  it('waits for Enter if the ticket ends in an unfinished line', async () => {
    for (const mail of [`Hi Ben,\n\n${TICKET}`, `${TICKET.slice(0, 70)}\n${TICKET.slice(70)}`])
      assert.equal(await paste(mail), mail);
  });

  it('takes four words at once', async () => {
    assert.equal(await paste('lemon river guitar sunset\n'), 'lemon river guitar sunset');
  });
});
