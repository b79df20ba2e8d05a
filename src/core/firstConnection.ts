/** The one dialler: tries several ways side by side, and keeps the first connection. */
import { WnError } from './errors.js';
import { whenAborted } from './listeners.js';
import type { Clock, SecureChannel } from './ports.js';
import { sleep } from './retry.js';

export interface ConnectionAttempt<Connection> {
  /** The head start of the other attempts. It ends early once those with less delay have failed. */
  readonly delayMs: number;
  /** Throws `WnError`. The signal is aborted only if the connection isn't wanted. */
  readonly dial: (signal: AbortSignal) => Promise<Connection>;
}

export type FirstConnection<Connection, Attempt> =
  | { readonly connection: Connection; readonly attempt: Attempt }
  /** In the order of the attempts. */
  | { readonly failures: readonly { readonly attempt: Attempt; readonly error: WnError }[] };

/** Gives up the other attempts, and closes connections that come too late. */
export async function firstConnection<Connection, Attempt>(
  clock: Clock,
  attempts: readonly (Attempt & ConnectionAttempt<Connection>)[],
  close: (connection: NoInfer<Connection>) => unknown,
  signal?: AbortSignal,
): Promise<FirstConnection<Connection, Attempt>> {
  const runs = attempts.map((attempt) => ({
    attempt,
    headStart: new AbortController(),
    unwanted: new AbortController(),
    error: null as WnError | null,
  }));
  type Run = (typeof runs)[number];
  let winner: Run | null = null;
  const stopOthers = (): void => {
    for (const run of runs.filter((each) => each !== winner)) {
      run.unwanted.abort();
      run.headStart.abort('over');
    }
  };
  const startNext = (): void => {
    const left = runs.filter(({ error }) => error === null);
    const leastMs = Math.min(...left.map(({ attempt }) => attempt.delayMs));
    for (const run of left) if (run.attempt.delayMs === leastMs) run.headStart.abort('over');
  };
  const dial = async (run: Run): Promise<Connection> => {
    const { attempt, unwanted } = run;
    await sleep(clock, attempt.delayMs, run.headStart.signal);
    if (unwanted.signal.aborted) throw givenUpError();
    const connection = await attempt.dial(unwanted.signal);
    if (!unwanted.signal.aborted && winner === null) {
      winner = run;
      return connection;
    }
    await close(connection);
    throw givenUpError();
  };
  let forgetSignal = (): void => undefined;
  startNext();
  try {
    return await new Promise((resolve, reject) => {
      const onFailure = (run: Run, error: Error): void => {
        if (!(error instanceof WnError)) return reject(error);
        run.error = error;
        startNext();
        const failures = runs.flatMap(({ attempt, error }) => (error ? [{ attempt, error }] : []));
        if (failures.length === runs.length) resolve({ failures });
      };
      forgetSignal = whenAborted(signal, () => {
        stopOthers();
        // Most attempts end at once, and their errors say more. The others aren't waited for.
        clock.after(0, () => runs.forEach((run) => onFailure(run, run.error ?? givenUpError())));
      });
      if (runs.length === 0) resolve({ failures: [] });
      for (const run of runs) {
        dial(run).then(
          (connection) => resolve({ connection, attempt: run.attempt }),
          (error: Error) => onFailure(run, error),
        );
      }
    });
  } finally {
    forgetSignal();
    stopOthers();
  }
}

export function closeConnection({ channel }: { readonly channel: SecureChannel }): Promise<void> {
  return channel.close();
}

export function givenUpError(): WnError {
  return new WnError('unreachable', 'no answer in time', { details: { reason: 'no_answer' } });
}
