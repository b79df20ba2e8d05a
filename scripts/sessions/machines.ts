/**
 * The machines of a page. Each has its own name, network and system folders, so a line such as
 * `sudo cp FILE /etc` or `wn anchor --listen :5000` runs as the page has it. They are on one switch
 * without a route to the outside, and reach each other as `NAME` and `NAME.example`. Needs root.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { discard, scratch } from '../../test/support/device.js';
import { Network, type Node } from '../../test/system/support/namespaces.js';

/** What a machine writes to these folders stays in its own layer above the real ones. */
const BOOT = `set -e
hostname "$1"
for path in etc usr/local var/lib var/log srv opt mnt; do
  mkdir -p "$0/$1/upper/$path" "$0/$1/work/$path"
  mount -t overlay overlay -o "lowerdir=/$path,upperdir=$0/$1/upper/$path,workdir=$0/$1/work/$path" "/$path"
done
mount --bind "$0/hosts" /etc/hosts
echo ready
exec sleep infinity`;

export class Machines {
  readonly folder: string = scratch();
  /** By machine: the words that start a program there. */
  readonly launchers: Record<string, readonly string[]> = {};
  readonly #network = new Network();

  async start(names: readonly string[]): Promise<void> {
    const nodes = new Map(names.map((name) => [name, this.#network.node(name)]));
    this.#network.bridge([...nodes.values()]);
    const lines = [...nodes].map(([name, { address }]) => `${address} ${name} ${name}.example\n`);
    mkdirSync(this.folder, { recursive: true });
    writeFileSync(join(this.folder, 'hosts'), `127.0.0.1 localhost\n${lines.join('')}`);
    await Promise.all([...nodes].map(([name, node]) => this.#boot(name, node)));
  }

  async #boot(name: string, { launcher }: Node): Promise<void> {
    const words = [...launcher, 'unshare', '--mount', '--uts', 'sh', '-c', BOOT, this.folder, name];
    const child = spawn(words[0]!, words.slice(1), { stdio: ['ignore', 'pipe', 'inherit'] });
    await Promise.race([once(child.stdout, 'data'), once(child, 'exit')]);
    if (child.exitCode !== null) throw new Error(`the machine ${name} doesn’t start`);
    this.launchers[name] = ['nsenter', '--target', `${child.pid}`, '--net', '--mount', '--uts'];
  }

  /** Ends all that runs on the machines. */
  close(): void {
    this.#network.close();
    discard(this.folder);
  }
}
