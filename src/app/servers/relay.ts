/** `wn relay`: runs the relay on real sockets, with its log on standard error. */
import { join } from 'node:path';
import type { SecureContext } from 'node:tls';
import { errorText, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { RELAY_DRAIN_MS } from '../../core/limits.js';
import { say } from '../../core/phrase.js';
import { every } from '../../core/retry.js';
import type { PrivateDhtOptions } from '../../node/dht/privateDht.js';
import { ensureFolderDurably } from '../../node/disk/durable.js';
import { withFileErrors } from '../../node/disk/faults.js';
import { lastingHomeFolder } from '../../node/home.js';
import { openDiskStorage } from '../../node/disk/storage.js';
import { loadTlsContext } from '../../node/net/tls.js';
import { MailboxStore, type MailAnswer } from '../../sync/relay/boxes.js';
import { RelayHub } from '../../sync/relay/hub.js';
import { showHostPort, showRelayLocation } from '../remotes/connect/address.js';
import type { Context } from '../workspace/context.js';
import { parseListenAddress, untilStopped } from './listen.js';
import { LogRateLimiter, ServerLog, type LogFields } from './log.js';
import { resolveTyped } from '../../node/disk/nativePaths.js';

const DAY_MS = 24 * 3_600_000;

export interface RunRelayOptions {
  readonly listen: string;
  /** The folder for mailboxes. By default, it is in the device's home. */
  readonly root: string | undefined;
  /** PEM files. Null for plain TCP. */
  readonly tls: { readonly cert: string; readonly key: string } | null;
  /** Null unless the relay is also a private DHT. */
  readonly dht: Pick<PrivateDhtOptions, 'publicHost'> | null;
}

export interface RelayAddresses {
  /** For `--relay`. */
  readonly address: string;
  /** For `WN_DHT`. */
  readonly dht?: string;
}

/** Runs until it is interrupted. */
export async function runRelay(
  context: Context,
  { listen, root, tls: files, dht: dhtOptions }: RunRelayOptions,
  ready: (addresses: RelayAddresses) => Promise<void>,
): Promise<void> {
  const load = (): SecureContext | null => {
    if (files === null) return null;
    return loadTlsContext(
      resolveTyped(context.cwd, files.cert),
      resolveTyped(context.cwd, files.key),
    );
  };
  let tls = load();
  const log = new ServerLog(context);
  const logLimited = limitedLog(log, new LogRateLimiter(context.clock));
  const boxes = await openBoxes(context, root);
  const server = await context.network.startRelay({
    place: parseListenAddress(listen),
    hub: new RelayHub(context.rng),
    mail: (box, request) =>
      boxes.answer(box, request, context.clock.wallMs()).catch((error: unknown): MailAnswer => {
        logLimited('error', 'disk', {
          why: error instanceof WnError ? error.message : String(error),
        });
        return { type: 'failed' };
      }),
    log: ({ event, ...fields }) => logLimited(event === 'refused' ? 'warn' : 'info', event, fields),
    tls: () => tls,
  });
  const dht =
    dhtOptions &&
    (await context.network
      .serveDht({ ...dhtOptions, place: server.place })
      .catch(async (error: unknown) => {
        await server.close(0);
        throw error;
      }));
  const reload = (): void => {
    try {
      tls = load();
      log.info('reloaded');
    } catch (error) {
      // Keeps the previous certificate, which may still be valid.
      log.error('not_reloaded', { why: errorText(error) });
    }
  };
  process.on('SIGHUP', reload);
  // Mail that can't be removed now is removed at the next access to its mailbox.
  const sweep = (): void => void boxes.sweep(context.clock.wallMs()).catch(() => undefined);
  const endSweeping = every(context.clock, DAY_MS, sweep);
  const address = showRelayLocation({ tls: tls !== null, webSocket: false, ...server.place });
  await ready({ address, ...(dht && { dht: showHostPort(dht.place) }) });
  await untilStopped(context);
  process.off('SIGHUP', reload);
  endSweeping();
  await Promise.all([server.close(RELAY_DRAIN_MS), dht?.close()]);
}

async function openBoxes(context: Context, root: string | undefined): Promise<MailboxStore> {
  const folder = resolveTyped(context.cwd, root ?? join(lastingHomeFolder(context.env), 'relay'));
  withFileErrors(folder, () => ensureFolderDurably(folder));
  const storage = openDiskStorage(folder);
  // Two relays in one folder would each count only their own mailboxes.
  const unlock = await storage.lock('lock');
  if (unlock === null) {
    throw new WnError('busy', `another relay keeps its mailboxes in ${folder}`, {
      hint: say`give each its own: ${wn('relay', { root: 'DIR' })}`,
    });
  }
  for (const file of await storage.temporaryFiles()) await storage.remove(file);
  const boxes = new MailboxStore(storage, context.rng);
  await boxes.open();
  return boxes;
}

/** Logs the events that callers cause. A line `left_out` counts the dropped lines of a kind. */
function limitedLog(log: ServerLog, limiter: LogRateLimiter) {
  return (level: 'info' | 'warn' | 'error', event: string, fields: LogFields): void => {
    const { why } = fields;
    const dropped = limiter.admit(why === undefined ? event : `${event}: ${why}`);
    if (dropped === null) return;
    for (const [kind, count] of dropped) log.warn('left_out', { kind, count });
    log[level](event, fields);
  };
}
