/** Behaviour at a terminal only: prompts, progress and the pager. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { showInPager } from '../../src/cli/pager.js';
import { ProcessInterruption } from '../../src/cli/interrupt.js';
import { showsProgress } from '../../src/cli/processContext.js';
import { CommandProgress } from '../../src/cli/progress.js';
import { ask, askSecret, confirm } from '../../src/cli/prompt.js';
import { ProcessTerminal } from '../../src/cli/terminal.js';
import { canAskNow, endingByKey, withTerminal } from '../../src/core/terminal.js';
import { memoryContext, memorySink } from './memory.js';
import { needs } from '../support/needs.js';

describe('a question', () => {
  it('that nobody can answer is an error that names the flag', async () => {
    const question = { text: 'Push to 3 remotes', flag: '--yes' };
    for (const asking of [ask(memoryContext(), question), confirm(memoryContext(), question)]) {
      await assert.rejects(asking, { code: 'usage', hint: /give --yes$/ });
    }
  });

  it('for a secret comes once wn reads, because the terminal shows what is typed before', async () => {
    const isReading: boolean[] = [];
    const write = async (): Promise<void> => {
      isReading.push(process.stdin.listenerCount('keypress') > 0);
    };
    const context = memoryContext({
      interactive: true,
      stderr: memorySink({ isTty: true, write }),
    });
    context.interruption.interrupt('SIGINT');
    await assert.rejects(askSecret(context, 'Passphrase:'), { name: 'AbortError' });
    assert.deepEqual(isReading, [true, false]);
  });
});

describe('a program that has had the terminal', () => {
  it('interrupts wn if a key has ended it, even before wn gets the signal', async () => {
    const { clock } = memoryContext();
    const terminal = new ProcessTerminal(
      new CommandProgress(null, clock, new ProcessInterruption()),
    );
    const others = process.rawListeners('SIGINT');
    let interruptions = 0;
    process.removeAllListeners('SIGINT').on('SIGINT', () => void interruptions++);
    try {
      const counts = [];
      for (const exit of [0, 1, 130, 131]) {
        const endingOf = (code) => endingByKey(code) ?? 'failed';
        await withTerminal({ terminal }, 'program', async () => exit, endingOf);
        counts.push(interruptions);
      }
      assert.deepEqual(counts, [0, 0, 1, 2]);
    } finally {
      process.removeAllListeners('SIGINT');
      for (const listener of others) process.on('SIGINT', listener);
    }
  });
});

describe('progress', () => {
  const { clock } = memoryContext();

  it('is drawn within the terminal’s width, and removed before other output', async () => {
    let nowMs = 0;
    const terminal = memorySink({ isTty: true, columns: 40 });
    const timed = { ...clock, monotonicMs: () => nowMs };
    const progress = new CommandProgress(terminal, timed, new ProcessInterruption());
    progress.show('reading', 1, 2);
    progress.show('reading', 2, 2);
    nowMs = 200;
    await progress.step('reading', 2, 2);
    await progress.clearing(terminal).write('done');
    const half = `reading [${'='.repeat(12)}${' '.repeat(12)}] 50% 1/2`.slice(0, 39);
    const whole = `reading [${'='.repeat(24)}] 100% 2/2`.slice(0, 39);
    assert.deepEqual(terminal.text.split('\r\u001b[2K'), ['', half, whole, 'done']);
  });

  it('waits while the terminal is lent, to one borrower after the other', async () => {
    let nowMs = 0;
    const screen = memorySink({ isTty: true });
    const timed = { ...clock, monotonicMs: () => (nowMs += 200) };
    const progress = new CommandProgress(screen, timed, new ProcessInterruption());
    const access = { canAsk: true, terminal: new ProcessTerminal(progress) };
    progress.show('reading', 1);
    const giveBack = await access.terminal.lend('claimed command');
    const second = withTerminal(access, 'question', async () => {
      progress.show('reading', 3);
      await screen.write(`asks: ${canAskNow(access)}`);
    });
    progress.show('reading', 2);
    await new Promise(setImmediate);
    await screen.write(`runs: ${canAskNow(access)}, `);
    giveBack();
    await second;
    progress.show('reading', 4);
    const shown = ['', 'reading 1', 'runs: false, asks: true', 'reading 4'];
    assert.deepEqual(screen.text.split('\r\u001b[2K'), shown);
  });

  it('shows the bytes of a transfer once they are many', () => {
    const terminal = memorySink({ isTty: true });
    const progress = new CommandProgress(terminal, clock, new ProcessInterruption());
    progress.showBytes('sending to origin:', 9_000);
    assert.equal(terminal.text, '');
    progress.showBytes('sending to origin:', 3_140_000);
    assert.equal(terminal.text, '\r\u001b[2Ksending to origin: 3.1 MB');
  });

  it('is silent without a terminal, and with --quiet or --json', () => {
    assert.equal(showsProgress(['commit'], true), true);
    assert.equal(showsProgress(['commit'], false), false);
    for (const flag of ['--quiet', '-q', '--json'])
      assert.equal(showsProgress(['commit', flag], true), false, flag);
  });

  it('ends long work after Ctrl-C, unless the command has asked for time to finish', async () => {
    const interruption = new ProcessInterruption();
    const progress = new CommandProgress(null, clock, interruption);
    assert.equal(await progress.interruptible(() => 7), 7);
    interruption.interrupt('SIGINT');
    await assert.rejects(progress.step('reading', 1), { code: 'interrupted' });
    const endless = () => {
      for (;;);
    };
    await assert.rejects(progress.interruptible(endless), { code: 'interrupted' });
    interruption.commandGraceMs = 10_000;
    await progress.step('reading', 2);
  });
});

describe('the pager', () => {
  const atTerminal = (pager: string, env: Readonly<Record<string, string>> = {}) =>
    memoryContext({
      stdout: memorySink({ isTty: true }),
      interactive: true,
      env: { WN_PAGER: pager, ...env },
    });

  it('is given the text', async function () {
    needs(this, 'a POSIX shell');
    const folder = mkdtempSync(join(tmpdir(), 'wn-pager-'));
    const file = join(folder, 'a file');
    const context = atTerminal(`sh -c 'cat > "$0"' '${file}'`);
    await showInPager(context, 'long text\n'.repeat(100_000));
    assert.equal(readFileSync(file, 'utf8').length, 1_000_000);
    assert.equal(context.stdout.text, '');
    rmSync(folder, { recursive: true });
  });

  it('may be a pipeline', async function () {
    needs(this, 'a POSIX shell');
    const folder = mkdtempSync(join(tmpdir(), 'wn-pager-'));
    const OUT = join(folder, 'out');
    await showInPager(atTerminal('cat | tr a-z A-Z > "$OUT"', { OUT }), 'text\n');
    assert.equal(readFileSync(OUT, 'utf8'), 'TEXT\n');
    rmSync(folder, { recursive: true });
  });

  it('is told to show colours, unless the user has said how it shows text', async function () {
    needs(this, 'a POSIX shell');
    const folder = mkdtempSync(join(tmpdir(), 'wn-pager-'));
    const file = join(folder, 'less');
    const pager = `sh -c 'printf %s "$LESS" > "$0"' '${file}'`;
    for (const [env, less] of [
      [{}, 'FRX'],
      [{ LESS: '-i' }, '-i'],
    ] as const) {
      await showInPager(atTerminal(pager, env), 'text\n');
      assert.equal(readFileSync(file, 'utf8'), less);
    }
    rmSync(folder, { recursive: true });
  });

  it('may leave before the end', async function () {
    needs(this, 'a POSIX shell');
    const context = atTerminal('true');
    await showInPager(context, 'long text\n'.repeat(100_000));
    assert.equal(context.stdout.text, '', 'the rest goes nowhere');
  });

  it('is done without where there is none, none is wanted, or no terminal', async () => {
    for (const context of [
      atTerminal('no-such-pager-at-all --flag'),
      atTerminal('cat'),
      atTerminal(''),
      memoryContext({ env: { WN_PAGER: 'no-such-pager-at-all' } }),
    ]) {
      await showInPager(context, 'text\n');
      assert.equal(context.stdout.text, 'text\n');
    }
  });
});
