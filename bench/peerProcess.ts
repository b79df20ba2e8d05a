/** The server of a peer, such as etcd or Syncthing. It doesn't outlive the benchmark. */
import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';

const LOG_CHARACTERS_MAX = 2_000;

export class PeerProcess {
  readonly child: ChildProcess;
  private readonly ended: Promise<unknown>;
  private text = '';

  constructor([command, ...args]: readonly string[], options: Pick<SpawnOptions, 'env'> = {}) {
    const child = spawn(command!, args, { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
    this.child = child;
    // A server stops working once a pipe that nobody reads is full.
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (bytes: Buffer) => {
        this.text = (this.text + bytes.toString()).slice(-LOG_CHARACTERS_MAX);
      });
    }
    const kill = (): void => void child.kill('SIGKILL');
    process.once('exit', kill);
    this.ended = new Promise((resolve) => child.once('exit', resolve));
    void this.ended.then(() => process.off('exit', kill));
  }

  /** The end of its output. */
  log(): string {
    return this.text;
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    this.child.kill(signal);
    await this.ended;
  }
}
