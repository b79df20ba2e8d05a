/** Starts an engine of durable jobs as a process of its own, without access to this one's secrets. */
import type { SecureChannel } from '../../core/ports.js';
import { builtFile } from '../../node/builtFile.js';
import { FramedChannel } from '../../node/net/framing.js';
import { spawn } from '../../node/system/childProcess.js';
import { SYSTEM } from '../../node/system/current.js';
import { temporaryFolderVariables } from './scratchFile.js';

const PROGRAM = builtFile('../bin/wn.js');

export interface EngineProcess {
  readonly channel: SecureChannel;
  readonly pid: number | undefined;
  readonly end: () => void;
}

/** The process ends when the channel does, so it never outlives its worker. */
export function startEngineProcess(): EngineProcess {
  // Flags of V8 would make it refuse the code cache, which costs 80 ms.
  const child = spawn(process.execPath, [PROGRAM, 'engine', '--stdio'], {
    stdio: ['pipe', 'pipe', 'inherit'],
    cwd: '/',
    env: {
      ...Object.fromEntries(
        SYSTEM.programs.neededVariables.map((name) => [name, process.env[name]]),
      ),
      ...temporaryFolderVariables(),
    },
    // Otherwise Ctrl-C would end it before its worker has finished.
    detached: true,
    windowsHide: true,
  });
  const duplex = { readable: child.stdout, writable: child.stdin };
  // A failed start ends the channel, too.
  child.on('error', () => child.stdout.destroy());
  return {
    channel: new FramedChannel(duplex, { peer: null }),
    pid: child.pid,
    end: () => void child.kill('SIGKILL'),
  };
}

/** The CPU time that limits a script. Other threads compile code and run modules, so they don't count. */
export function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

/** Lets the engine's process read its messages between two scripts. */
export function yieldToEvents(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
