/** The engine that a worker uses: `wn worker --engine …`. */
import { isAbsolute, resolve } from 'node:path';
import { WnError } from '../../core/errors.js';
import { endpointOf } from '../../app/remotes/endpoint.js';
import {
  RemoteEngine,
  type EngineDialer,
  type RemoteEngineOptions,
} from '../engine/remote/remoteEngine.js';
import type { Engine } from '../engine/engine.js';
import type { Context } from '../../app/workspace/context.js';
import { startEngineProcess } from '../node/engineProcess.js';
import { createScratch } from '../node/scratchFile.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';

const EMBEDDED = 'embedded';

/** `addresses`: `embedded`, or addresses that `wn engine` prints, with commas. Throws `usage`. */
export function chooseEngine(context: Context, addresses: string = EMBEDDED): Engine {
  if (addresses === EMBEDDED) return childProcessEngine(context);
  const dials = addresses.split(',').map((address) => dialOf(context, address.trim()));
  return new RemoteEngine(dials, engineOptions(context));
}

function dialOf(context: Context, address: string): EngineDialer {
  if (isSocketPath(address) && !address.includes('://')) {
    const path = resolve(context.cwd, address);
    return async () => {
      const channel = await context.network.dialLocal(path);
      return { channel, end: () => void channel.close() };
    };
  }
  const endpoint = endpointOf(address, context.cwd);
  // The address must name a device, whose key the engine proves. Engines aren't reachable by relay.
  if (endpoint.device === null || endpoint.mailbox !== null) {
    throw new WnError('usage', `not the address of an engine: ${address}`, {
      hint: say`start one and take the address that it prints: ${wn('engine', { listen: ':5002' })}`,
    });
  }
  return async () => {
    const { channel } = await endpoint.open(context, null);
    return { channel, end: () => void channel.close() };
  };
}

/**
 * The engine of a worker without `--engine`: a process of its own, started with the first script.
 */
export function childProcessEngine(world: Pick<Context, 'clock' | 'rng'>): Engine {
  return new RemoteEngine([() => Promise.resolve(startEngineProcess())], engineOptions(world));
}

export function engineOptions({ clock, rng }: Pick<Context, 'clock' | 'rng'>): RemoteEngineOptions {
  return { clock, rng, createScratch };
}

/** True for a socket in the file system, such as `./engine.sock`. */
export function isSocketPath(address: string): boolean {
  return isAbsolute(address) || /^[^:]*[/\\]/.test(address);
}
