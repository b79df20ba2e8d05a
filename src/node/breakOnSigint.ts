/**
 * Stops synchronous code at Ctrl-C, which no listener of the process could do.
 *
 * For a script with `breakOnSigint`, Node.js hands SIGINT from the process's listeners to a watchdog
 * thread, and back afterwards. A signal during either handover kills the process. So the watchdog
 * gets the signal once and keeps it, and this module passes it on to the listeners.
 */
import type { EventEmitter } from 'node:events';
import { Script } from 'node:vm';
import { tryOr } from '../core/errors.js';
import { internalBinding } from './system/internalBinding.js';

/** Node.js stops only a script, which sees nothing but globals. */
const WORK = 'wn.interruptibleWork';
const STOPPED = new Set<unknown>([
  'ERR_SCRIPT_EXECUTION_INTERRUPTED',
  'ERR_SCRIPT_EXECUTION_TIMEOUT',
]);
/** Between scripts, the watchdog only notes a signal. It can't wake the event loop. */
const POLL_MS = 50;

/** The internal functions that Node's REPL uses. The thread runs until each start has had its stop. */
interface SigintWatchdog {
  startSigintWatchdog(): boolean;
  /** Also forgets a pending signal. */
  stopSigintWatchdog(): void;
  watchdogHasPendingSigint(): boolean;
}

/** Null if this Node.js doesn't offer the functions. Each script then has the two handovers. */
let watchdog: SigintWatchdog | null | undefined;

/**
 * Call it before `runUntilSigint`, and let the event loop deliver earlier signals in between. From
 * then on, the process must always have a listener for SIGINT, or the signal kills it.
 */
export function startSigintWatchdog(pollMs = POLL_MS): void {
  if (watchdog !== undefined || process.listenerCount('SIGINT') === 0) return;
  const binding = internalBinding<SigintWatchdog>('contextify');
  watchdog = tryOr(false, () => binding?.startSigintWatchdog()) === true ? binding : null;
  if (watchdog !== null) setInterval(deliverPendingSigint, pollMs).unref();
}

/** Calls the process's listeners now if the watchdog has noted a signal. */
export function deliverPendingSigint(): void {
  if (watchdog?.watchdogHasPendingSigint() !== true) return;
  watchdog.startSigintWatchdog();
  watchdog.stopSigintWatchdog();
  process.emit('SIGINT', 'SIGINT');
}

/** Returns null if SIGINT or the time-out stopped the work. The listeners don't get that signal. */
export function runUntilSigint<T>(
  work: () => T,
  timeoutMs?: number,
): { readonly result: T } | null {
  const script = new Script(`globalThis[Symbol.for('${WORK}')]()`);
  const options = { breakOnSigint: true, displayErrors: false, timeout: timeoutMs };
  // The script's end would make the watchdog forget a signal from just before its start.
  const run = () => (watchdog?.watchdogHasPendingSigint() === true ? null : { result: work() });
  Reflect.set(globalThis, Symbol.for(WORK), run);
  try {
    return keepingSignalHandler(() => script.runInThisContext(options) as ReturnType<typeof run>);
  } catch (error) {
    if (STOPPED.has((error as { code?: unknown } | null)?.code)) return null;
    throw error;
  } finally {
    Reflect.deleteProperty(globalThis, Symbol.for(WORK));
  }
}

/**
 * Runs the work with the default actions of the signals that end a command, since Node.js can stop
 * synchronous code at no other signal than SIGINT. Let the event loop deliver earlier signals first.
 */
export function runUntilKilled<T>(work: () => T): T {
  const events: EventEmitter = process;
  // A second listener of SIGHUP gives that signal another meaning.
  const signals = ['SIGINT', 'SIGTERM', ...(events.listenerCount('SIGHUP') > 1 ? [] : ['SIGHUP'])];
  const listeners = signals.map((signal) => events.rawListeners(signal) as (() => void)[]);
  watchdog?.stopSigintWatchdog();
  for (const signal of signals) events.removeAllListeners(signal);
  try {
    return work();
  } finally {
    signals.forEach((signal, at) => listeners[at]!.forEach((one) => events.on(signal, one)));
    watchdog?.startSigintWatchdog();
  }
}

/**
 * Node.js removes the listeners of SIGINT while a script runs. Its hook on `removeListener` would
 * then replace the watchdog's handler by the signal's default action.
 */
function keepingSignalHandler<T>(runScript: () => T): T {
  if (watchdog == null) return runScript();
  const events: EventEmitter = process;
  const hooks = events.rawListeners('removeListener') as (() => void)[];
  events.removeAllListeners('removeListener');
  try {
    return runScript();
  } finally {
    for (const hook of hooks) events.on('removeListener', hook);
  }
}
