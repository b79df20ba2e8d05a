/** A real anchor in a separate process, and a helper to wait for events. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { withoutAnchorSecret } from '../../src/app/remotes/connect/address.js';
import { startWn, type RunOptions } from './program.js';
import type { Device } from './device.js';
import { descriptorsOf, rssOf } from './usage.js';

export type LogLine = Readonly<Record<string, unknown>> & { readonly event: string };

export type AnchorOptions = Pick<RunOptions, 'launcher'> & {
  readonly listen?: string;
  readonly http?: string;
  readonly board?: string;
  readonly flags?: readonly string[];
};

export class AnchorProcess {
  private constructor(
    readonly root: string,
    private readonly child: ReturnType<typeof startWn>,
    readonly address: string,
    readonly http: string,
    /** '' without `board`. */
    readonly board: string,
    private readonly written: Buffer[],
    private readonly options: AnchorOptions,
  ) {}

  static async start(root: string, options: AnchorOptions = {}): Promise<AnchorProcess> {
    const { listen = '127.0.0.1:0', launcher = [] } = options;
    // The next port may be taken by then.
    const http = ['--http', options.http ?? '127.0.0.1:0'];
    const board = options.board === undefined ? [] : ['--board', options.board];
    const line = ['--json', 'anchor', '--root', root, '--listen', listen, ...http, ...board];
    const child = startWn([...line, ...(options.flags ?? [])], { launcher });
    const written: Buffer[] = [];
    child.stderr.on('data', (bytes: Buffer) => written.push(bytes));
    const first = once(createInterface({ input: child.stdout }), 'line');
    const said = await Promise.race([first, once(child, 'exit').then(() => null)]);
    assert.ok(said !== null, `the anchor ended: ${Buffer.concat(written).toString()}`);
    const ready = JSON.parse(String(said[0])) as {
      readonly ready: boolean;
      readonly address: string;
      readonly http: string;
      readonly board?: string;
    };
    assert.equal(ready.ready, true, String(said[0]));
    const { address, http: status, board: page = '' } = ready;
    return new AnchorProcess(root, child, address, status, page, written, options);
  }

  /** Restarts the anchor with the same root and address after it has ended. */
  again(): Promise<AnchorProcess> {
    const listen = this.address.slice(this.address.indexOf('@') + 1);
    return AnchorProcess.start(this.root, { ...this.options, listen });
  }

  /** The address by which members list the anchor. */
  get publicAddress(): string {
    return withoutAnchorSecret(this.address);
  }

  get pid(): number {
    return this.child.pid ?? -1;
  }

  get isRunning(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null;
  }

  get port(): number {
    return Number(/:(\d+)$/.exec(this.address)?.[1]);
  }

  log(event?: string): readonly LogLine[] {
    const lines = this.text.split('\n').filter((line) => line !== '');
    const all = lines.map((line) => JSON.parse(line) as LogLine);
    return event === undefined ? all : all.filter((line) => line.event === event);
  }

  /** Waits for a line of this event, since the log arrives later than a caller's answer may. */
  logged(event: string): Promise<LogLine> {
    return eventually(`the anchor logs ${event}`, () => this.log(event).at(-1));
  }

  /** Everything that the anchor has written to standard error. */
  get text(): string {
    return Buffer.concat(this.written).toString();
  }

  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }

  /** Returns the exit status, or null if a signal ended the process. */
  async stop(signal: NodeJS.Signals): Promise<number | null> {
    if (!this.isRunning) return this.child.exitCode;
    const ended = once(this.child, 'exit');
    this.child.kill(signal);
    const [status] = (await ended) as [number | null];
    return status;
  }

  /** Resident memory in bytes, as the kernel counts it. */
  get rss(): number {
    return rssOf(this.pid);
  }

  get descriptors(): number {
    return descriptorsOf(this.pid);
  }
}

/** Hosts a device's workspace in an anchor's root. Returns the workspace part of the address. */
export async function allow(root: string, device: Device, ticket: string): Promise<string> {
  await device.json(['invite', '--act', 'read', '--via', '/nowhere', '--out', ticket]);
  mkdirSync(root, { recursive: true, mode: 0o700 });
  const { result } = await device.json(['anchor', 'allow', ticket, '--root', root]);
  return String(result?.['workspace']);
}

/**
 * Repeats `check` until it returns a value. Pauses for longer than a check takes, because one that
 * starts a process would keep a core busy. Fails with `what` after `limitMs`.
 */
export async function eventually<T>(
  what: string,
  check: () => T | null | undefined | false | Promise<T | null | undefined | false>,
  limitMs = 100_000,
): Promise<T> {
  const startedMs = performance.now();
  for (let checkedMs = startedMs; ; checkedMs = performance.now()) {
    const found = await check();
    if (found !== null && found !== undefined && found !== false) return found;
    const nowMs = performance.now();
    if (nowMs - startedMs > limitMs) assert.fail(`not in time: ${what}`);
    const pauseMs = Math.min(Math.max(10, 3 * (nowMs - checkedMs)), 1_000);
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

/** The text of a file that another process writes; empty while the file doesn't exist. */
export function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    // A file in /proc gives ESRCH if its process ends during the read.
    if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) return '';
    throw error;
  }
}
