/** Picks the one reason to show for a device that no way has reached. */
import { WnError } from '../../../core/errors.js';
import { USE_A_RELAY } from '../../../node/dht/dhtErrors.js';
import type { WayName } from '../../live/followSessions.js';
import { NO_INTERNET_HINT } from '../../remotes/connect/discovery.js';

export interface WayFailure {
  readonly way: WayName;
  readonly error: WnError;
}

/** Reasons that mean that the way itself works, and the device isn't there. */
const ABSENT: ReadonlySet<unknown> = new Set(['not_found', 'unavailable']);

/** The message says what to do too, because `wn status` shows no hint for a device. */
export function whyNotReached(failures: readonly WayFailure[]): WnError {
  const far = failures.filter(({ way }) => way === 'dht' || way === 'relay');
  const reasonOf = ({ error }: WayFailure): unknown => error.details['reason'];
  const hasRelay = far.some(({ way }) => way === 'relay');
  const withRemedy = ({ error }: WayFailure): WnError =>
    unreachable(hasRelay ? error.message : `${error.message}; ${USE_A_RELAY}`);
  // The device is known to be online, which says more than any silence.
  const blocked = far.find((failure) => reasonOf(failure) === 'no_path');
  if (blocked !== undefined) return withRemedy(blocked);
  if (far.some((failure) => ABSENT.has(reasonOf(failure)))) return unreachable('no answer');
  const forbidden = failures.find((failure) => reasonOf(failure) === 'no_consent');
  if (forbidden !== undefined) return forbidden.error;
  const [broken] = far;
  if (broken?.way === 'dht') return withRemedy(broken);
  if (broken !== undefined) return unreachable(`the relay can’t be used: ${broken.error.message}`);
  const given = failures.find((each) => each.way === 'address' && !ABSENT.has(reasonOf(each)));
  if (given !== undefined) return given.error;
  const hasSearched = failures.some(({ way }) => way === 'lan');
  const where = hasSearched ? 'not found in the local network' : 'no address is known';
  return unreachable(`${where}; ${NO_INTERNET_HINT}`);
}

function unreachable(message: string): WnError {
  return new WnError('unreachable', message, { details: { reason: 'no_connection' } });
}
