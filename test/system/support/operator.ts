/** Types the commands of a guide on the hosts that its lines name. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Host } from './hosts.js';

export interface Command {
  readonly host: string;
  readonly line: string;
}

export function guideCommands(text: string): Command[] {
  return [...text.matchAll(/^(\w+)\$ +(.*)$/gm)].map(([, host = '', line = '']) => ({
    host,
    line,
  }));
}

/** A person at the hosts' terminals, who copies the keys that anchors print. */
export class Operator {
  private readonly lastCd = new Map<string, string>();
  /** The anchors that were started on each host, newest first. */
  private readonly anchors = new Map<string, { child: ChildProcess; match: string }[]>();

  constructor(private readonly hosts: ReadonlyMap<string, Host>) {}

  /** Leaves out the lines of the CI job. */
  async follow(commands: readonly Command[]): Promise<void> {
    for (const { host, line } of commands) if (host !== 'ci') await this.type(host, line);
  }

  /** What stands for `KEY` in the address of the anchor that was started last on this host. */
  keyOf(name: string): string {
    return this.anchors.get(name)![0]!.match;
  }

  /** That key without a new anchor's secret. */
  deviceOf(name: string): string {
    return `did:key:${this.keyOf(name).slice(0, 48)}`;
  }

  async kill(name: string, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const { child } = this.anchors.get(name)![0]!;
    child.kill(signal);
    await once(child, 'exit');
  }

  async killAndWipe(name: string): Promise<void> {
    await this.kill(name);
    fs.rmSync(join(this.hosts.get(name)!.home, 'anchor'), { recursive: true });
  }

  /** Returns what the line has printed. */
  async type(name: string, line: string, variables = {}): Promise<string> {
    const host = this.hosts.get(name)!;
    if (/^(mkdir -p \S+ && )?cd /.test(line)) this.lastCd.set(name, line);
    else if (line.endsWith('&')) {
      const started = await host.start(line.slice(0, -1), /(?<=listening: wn:\/\/)\w+(?=@)/);
      this.anchors.set(name, [started, ...(this.anchors.get(name) ?? [])]);
    } else {
      const withKey = line.replace(
        /(OLD-)?KEY(?=@(\w+))/,
        (_, old, anchor) => this.anchors.get(anchor)![old ? 1 : 0]!.match,
      );
      return host.run(`${this.lastCd.get(name) ?? 'cd'}; ${withKey}`, variables);
    }
    return '';
  }
}
