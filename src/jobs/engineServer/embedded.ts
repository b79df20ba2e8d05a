/** The engine of a worker without `--engine`: a process of its own, started with the first script. */
import { RemoteEngine } from '../engine/remote/remoteEngine.js';
import type { Engine } from '../engine/types.js';
import type { Clock, Rng } from '../../core/ports.js';
import { startEngineProcess } from '../node/engineProcess.js';

export function embeddedEngine(world: { readonly clock: Clock; readonly rng: Rng }): Engine {
  return new RemoteEngine([() => Promise.resolve(startEngineProcess())], world);
}
