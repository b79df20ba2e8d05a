/**
 * Commands that misbehave on purpose, run by the real `main` in a real process. With commands that
 * do little, the duties of the base class show best.
 */
import { once, type EventEmitter } from 'node:events';
import { open } from 'node:fs/promises';
import { Args, Flags, WnCommand, type CommandClass } from '../../src/cli/command.js';
import type { CommandContext } from '../../src/cli/context.js';
import { main } from '../../src/cli/main.js';
import type { TextOutput } from '../../src/cli/output.js';
import type { ProcessContext } from '../../src/cli/processContext.js';
import { TABLE } from '../../src/main/bundle.js';
import { EXIT, WnError } from '../../src/core/errors.js';
import { ResultWithExitCode } from '../../src/app/workspace/outcome.js';

type Plain = Readonly<Record<string, unknown>>;

const BIG_LINES = 200_000;
const BIG_LINE = 'x'.repeat(52);

class Probe extends WnCommand<typeof Probe, Plain> {
  static override readonly summary = 'Misbehave';
  static override readonly args = { what: Args.string({ required: true }) };
  static override readonly flags = { number: Flags.integer({ min: 1 }) };
  static override readonly trailing = 'WORD';
  static override readonly hasFinalResult = process.argv[2] === 'ctrl-c-printing';

  protected async execute(): Promise<Plain | ResultWithExitCode<Plain> | undefined> {
    const act = acts[this.args.what];
    if (act === undefined) throw new WnError('usage', `no such probe: ${this.args.what}`);
    return act(this);
  }

  protected render(result: Plain, out: TextOutput): void {
    if (result['ctrlC'] === 'now') process.emit('SIGINT', 'SIGINT');
    if (result['lines'] !== undefined) {
      for (let index = 0; index < Number(result['lines']); index++) out.line(BIG_LINE);
    } else {
      for (const [key, value] of Object.entries(result)) out.line`${key}: ${value}`;
    }
  }

  echo(): Plain {
    return { flags: this.flags, trailing: this.trailing, cwd: this.context.cwd };
  }

  async stream(): Promise<undefined> {
    for (let index = 0; index < 3; index++) await this.print({ index });
    return undefined;
  }

  async forever(): Promise<undefined> {
    while (!this.context.interruption.signal.aborted) await this.print({ x: BIG_LINE });
    return undefined;
  }

  async wait(): Promise<Plain> {
    const { interruption, stderr } = this.context;
    for (const name of ['first', 'second']) {
      interruption.onInterrupt(() => stderr.write(`cleaned up ${name}\n`));
    }
    await this.announce({ ready: true }, 'ready');
    await new Promise<void>((resolve) => {
      const alive = setInterval(() => undefined, 1_000);
      interruption.signal.addEventListener('abort', () => {
        clearInterval(alive);
        resolve();
      });
    });
    return { waited: true };
  }

  async deaf(): Promise<undefined> {
    setInterval(() => undefined, 1_000);
    await this.announce({ ready: true }, 'ready');
    return new Promise(() => undefined);
  }

  /** Opens a named pipe that nobody writes, which holds a thread as a disk that hangs does. */
  async stuck(): Promise<undefined> {
    const opening = open(this.trailing[0]!);
    await this.announce({ ready: true }, 'ready');
    await opening;
  }

  /** Sends itself Ctrl-C at a moment around synchronous work. */
  async interruptWork(moment: 'start' | 'middle' | 'end' | 'later'): Promise<undefined> {
    const { progress, interruption } = this.context as ProcessContext;
    const ctrlC = (): void => void process.kill(process.pid, 'SIGINT');
    const alive = setInterval(() => undefined, 1_000);
    interruption.onInterrupt(() => clearInterval(alive));
    await progress.interruptible(() => undefined);
    // Node.js removes the signal's listeners right before the work, and adds them right after it.
    const removeAll = process.removeAllListeners.bind(process);
    process.removeAllListeners = (event) => {
      removeAll(event);
      if (moment === 'start' && event === 'SIGINT') ctrlC();
      return process;
    };
    if (moment === 'end') (process as EventEmitter).prependOnceListener('newListener', ctrlC);
    await progress.interruptible(() => {
      if (moment === 'middle') ctrlC();
      while (moment === 'start' || moment === 'middle');
    });
    if (moment === 'later') ctrlC();
    await once(interruption.signal, 'abort');
    return undefined;
  }

  session(): Plain {
    const { stderr, shared } = this.context;
    shared.session = {
      encode: () => Promise.resolve(),
      sync: () => Promise.resolve(),
      flush: () => Promise.resolve(),
      close: () => stderr.write('closed\n'),
    };
    return { opened: true };
  }

  lost(): Plain {
    this.context.shared.session = {
      encode: () => Promise.resolve(),
      sync: () => Promise.resolve(),
      flush: () => Promise.resolve(),
      close: () => Promise.reject(new WnError('disk_full', 'the disk is full')),
    };
    return { recorded: true };
  }

  async remark(): Promise<Plain> {
    await this.notice('a remark\u001b[31m');
    return { done: true };
  }
}

type Act = (
  probe: Probe,
) => Plain | ResultWithExitCode<Plain> | undefined | Promise<Plain | undefined>;

const acts: Readonly<Record<string, Act>> = {
  echo: (probe) => probe.echo(),
  stream: (probe) => probe.stream(),
  forever: (probe) => probe.forever(),
  wait: (probe) => probe.wait(),
  deaf: (probe) => probe.deaf(),
  stuck: (probe) => probe.stuck(),
  'ctrl-c-start': (probe) => probe.interruptWork('start'),
  'ctrl-c-middle': (probe) => probe.interruptWork('middle'),
  'ctrl-c-end': (probe) => probe.interruptWork('end'),
  'ctrl-c-later': (probe) => probe.interruptWork('later'),
  'ctrl-c-printing': () => ({ ctrlC: 'now' }),
  session: (probe) => probe.session(),
  lost: (probe) => probe.lost(),
  remark: (probe) => probe.remark(),
  big: () => ({ lines: BIG_LINES }),
  'big-json': () => ({ text: 'y'.repeat(10_000_000) }),
  types: () => ({
    small: 7n,
    large: 2n ** 70n,
    bytes: Uint8Array.of(0xca, 0xfe),
    buffer: Buffer.from('ok'),
    set: new Set(['b', 'a']),
    map: new Map([['k', 1]]),
    absent: undefined,
  }),
  hostile: () => ({ name: 'a\u001b]0;owned\u0007\n\u202egnp.exe' }),
  'hostile-error': () => {
    throw new WnError('invalid', 'bad name: \u001b[2J\u009b31m', { hint: 'not\nthis' });
  },
  partly: () => new ResultWithExitCode({ remotes: 2 }, EXIT.partly, 'one of 2 remotes failed'),
  damage: () => {
    throw new WnError('damage', 'damage found', { result: { problems: 1 } });
  },
  owned: () => {
    throw new WnError('fenced', 'a3 holds it', { hint: 'claim again', details: { owner: 'a3' } });
  },
  bug: () => {
    const nothing = undefined as unknown as { readonly field: number };
    return { value: nothing.field };
  },
  'system-error': () => {
    throw Object.assign(new Error('ENOSPC: no space left'), { code: 'ENOSPC', syscall: 'write' });
  },
};

const find = (argv: readonly string[], context: CommandContext) => {
  Probe.id = 'probe';
  const commandClass = Probe as unknown as CommandClass;
  const command = new commandClass([...argv], context.table.oclif, context);
  return Promise.resolve({ id: 'probe', command, class: commandClass });
};

void main(TABLE, process.argv.slice(2), find).then(() => {
  // As `bin/wn.js` does. The other probes show that `main` leaves nothing running.
  if (process.argv[2] === 'stuck') process.exit();
});
