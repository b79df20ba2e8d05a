/** `wn relay`: runs the relay on real sockets, with its log on standard error. */
import { join, resolve } from 'node:path';
import type { SecureContext } from 'node:tls';
import { WnError } from '../../core/errors.js';
import { RELAY_DRAIN_MS, RELAY_LOG_LINES_PER_SECOND } from '../../core/limits.js';
import { every } from '../../core/retry.js';
import { ensureFolder } from '../../node/disk/durable.js';
import { worldFault } from '../../node/disk/faults.js';
import { homeFolder } from '../../node/home.js';
import { openStorage } from '../../node/disk/storage.js';
import { loadCertificate } from '../../node/net/tlsLine.js';
import { Boxes, type MailAnswer, type MailRequest } from '../../sync/relay/boxes.js';
import type { LogEntry } from '../../sync/relay/connection.js';
import { RelayHub } from '../../sync/relay/hub.js';
import { showRelayPlace } from '../remotes/connect/address.js';
import type { Context } from '../workspace/context.js';
import { placeOf, untilStopped } from './serve.js';

const DAY_MS = 24 * 3_600_000;

export interface RunRelayOptions {
  readonly listen: string;
  /** The folder for mailboxes. By default, it is in the device's home. */
  readonly root: string | undefined;
  /** PEM files. Null for plain TCP. */
  readonly tls: { readonly cert: string; readonly key: string } | null;
}

/** Runs until it is interrupted. `ready` receives the address for `--relay`. */
export async function runRelay(
  context: Context,
  { listen, root, tls: files }: RunRelayOptions,
  ready: (address: string) => Promise<void>,
): Promise<void> {
  const load = (): SecureContext | null => {
    if (files === null) return null;
    return loadCertificate(resolve(context.cwd, files.cert), resolve(context.cwd, files.key));
  };
  let tls = load();
  const boxes = await openBoxes(context, root);
  const server = await context.network.startRelay({
    place: placeOf(listen),
    hub: new RelayHub(context.rng),
    mail: (box, request) => askBoxes(context, boxes, box, request),
    log: relayLog(context),
    tls: () => tls,
  });
  const reload = (): void => {
    const said = (event: string, why?: string): void =>
      void context.stderr.write(`${JSON.stringify({ time: timeOf(context.clock), event, why })}\n`);
    try {
      tls = load();
      said('reloaded');
    } catch (error) {
      // Keeps the previous certificate, which may still be valid.
      said('not_reloaded', error instanceof Error ? error.message : String(error));
    }
  };
  process.on('SIGHUP', reload);
  // Mail that can't be removed now is removed at the next access to its mailbox.
  const sweep = (): void => void boxes.sweep(context.clock.wallMs()).catch(() => undefined);
  const endSweeping = every(context.clock, DAY_MS, sweep);
  await ready(showRelayPlace({ tls: tls !== null, webSocket: false, ...server.place }));
  await untilStopped(context);
  process.off('SIGHUP', reload);
  endSweeping();
  await server.close(RELAY_DRAIN_MS);
}

const timeOf = (clock: Context['clock']): string => new Date(clock.wallMs()).toISOString();

async function openBoxes(context: Context, root: string | undefined): Promise<Boxes> {
  const folder = resolve(context.cwd, root ?? join(homeFolder(context.env), 'relay'));
  try {
    ensureFolder(folder);
  } catch (error) {
    throw worldFault(error, folder);
  }
  const storage = openStorage(folder);
  // Two relays in one folder would each count only their own mailboxes.
  const unlock = await storage.lock('lock');
  if (unlock === null) {
    throw new WnError('busy', `another relay keeps its mailboxes in ${folder}`, {
      hint: 'give each its own: wn relay --root DIR',
    });
  }
  await storage.sweep();
  const boxes = new Boxes(storage, context.rng);
  await boxes.open();
  return boxes;
}

async function askBoxes(
  { clock, stderr }: Context,
  boxes: Boxes,
  box: string,
  request: MailRequest,
): Promise<MailAnswer> {
  try {
    return await boxes.answer(box, request, clock.wallMs());
  } catch (error) {
    const why = error instanceof WnError ? error.message : String(error);
    await stderr.write(`${JSON.stringify({ event: 'disk', why })}\n`);
    return { type: 'failed' };
  }
}

/**
 * Writes a line of JSON for each entry. Limits the lines of each kind per second, so that a flood
 * can't fill the disk, and logs the number of dropped lines.
 */
function relayLog({ stderr, clock }: Pick<Context, 'stderr' | 'clock'>) {
  const written = new Map<string, number>();
  let second = -1;
  return (entry: LogEntry): void => {
    const now = clock.wallMs();
    if (Math.floor(now / 1_000) !== second) {
      for (const [kind, count] of written) {
        const left = count - RELAY_LOG_LINES_PER_SECOND;
        if (left > 0)
          void stderr.write(`${JSON.stringify({ event: 'left_out', kind, count: left })}\n`);
      }
      written.clear();
      second = Math.floor(now / 1_000);
    }
    const kind = entry.why === undefined ? entry.event : `${entry.event}: ${entry.why}`;
    const count = (written.get(kind) ?? 0) + 1;
    written.set(kind, count);
    if (count > RELAY_LOG_LINES_PER_SECOND) return;
    void stderr.write(`${JSON.stringify({ time: timeOf(clock), ...entry })}\n`);
  };
}
