/** A context whose streams are strings, for commands and batches run within a test. */
import type { CommandContext } from '../../src/cli/context.js';
import { ProcessInterruption } from '../../src/cli/interrupt.js';
import { TABLE } from '../../src/main/bundle.js';
import { realWorld } from '../../src/node/world/world.js';
import { PLAIN_STYLE } from '../../src/cli/output.js';
import type { OutputSink } from '../../src/app/workspace/context.js';

export interface MemorySink extends OutputSink {
  text: string;
}

export function memorySink(overrides: Partial<OutputSink> = {}): MemorySink {
  const sink: MemorySink = {
    isTty: false,
    columns: 80,
    text: '',
    write: (chunk) => {
      sink.text += typeof chunk === 'string' ? chunk : Buffer.from(chunk).toString();
      return Promise.resolve();
    },
    ...overrides,
  };
  return sink;
}

export interface MemoryContext extends CommandContext {
  readonly stdout: MemorySink;
  readonly stderr: MemorySink;
  readonly interruption: ProcessInterruption;
}

/** The clock stands still. */
export function memoryContext(overrides: Partial<MemoryContext> = {}): MemoryContext {
  return {
    ...realWorld,
    notify: () => Promise.resolve(),
    cwd: process.cwd(),
    env: {},
    userEnv: overrides.env ?? {},
    table: TABLE,
    json: false,
    quiet: false,
    inBatch: false,
    lockTimeoutMs: 0,
    stdout: memorySink(),
    stderr: memorySink(),
    style: PLAIN_STYLE,
    interactive: false,
    canAsk: overrides.interactive ?? false,
    prompter: { secret: nobody, confirm: nobody },
    unlockedKeys: new Map(),
    clock: { wallMs: () => 0, monotonicMs: () => 0, after: () => () => undefined },
    interruption: new ProcessInterruption(),
    shared: { session: undefined },
    ...overrides,
  };
}

function nobody(): Promise<never> {
  throw new Error('a test asks nobody');
}
