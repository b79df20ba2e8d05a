/** Declares and withdraws a second address of the storage that decides. */
import type { EntitledSigner } from '../../consensus/strong/deviceProof.js';
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { toHex, utf8 } from '../../core/bytes.js';
import { hasCode, WnError, rethrowIfBug } from '../../core/errors.js';
import type { FileStorage } from '../../core/ports.js';
import { timeLimitClock } from '../../core/terminal.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { StorageAddress } from '../../node/storage/openFileStorage.js';
import type { Remote } from '../../repo/config/api.js';
import { slotWriterName, workspaceFolderName } from '../../sync/storage/names.js';
import { EMPTY_SEGMENT, sealSegment } from '../../sync/storage/segment.js';
import type { ConsensusClient } from '../group/client.js';
import { entitledSigner } from '../group/requests/rights.js';
import { completeAddress } from '../remotes/changeAddress.js';
import { openStorage } from '../remotes/connect/openStorage.js';
import {
  decidingRemoteOf,
  leadsToStorage,
  secondAddressCommand,
  storageAddressOf,
} from '../remotes/decidingStorage.js';
import { impatient, slotSealingInputs } from '../remotes/overStorage.js';
import { SecondAddress, secondAddressFolder } from '../remotes/secondAddress.js';
import { withoutQuestions, type Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { adminOf } from './votingRight.js';

/** Throws `usage` for an address that can't be the deciding storage. Call it before anything changes. */
export function checkSecondAddress(
  { context, repository }: ConsensusClient,
  first: StorageAddress | null,
  typed: string,
): string {
  const url = completeAddress(context, repository, typed);
  const second = storageAddressOf(url);
  if (first !== null && second !== null && mayBeSame(first, second)) return url;
  throw new WnError('usage', `${url} can’t be a second address of the one before --also`, {
    safe: 'nothing was changed',
    hint: 'give two addresses of one Git repository, bucket or SFTP folder',
  });
}

/**
 * For `wn anchors add --also`, after a sync with the storage that decides. An address that can't be
 * tested from here is taken at the user's word. Returns a note. Throws `usage` for another storage.
 */
export async function declareSecondAddress(
  { context, repository }: ConsensusClient,
  url: string,
  timeoutMs: number,
): Promise<UserText> {
  const pair = AddressPair.of(context, repository, url, timeoutMs);
  if (pair === null) return `${url} leads there without a declaration`;
  const admin = await adminOf(repository);
  const isSame = await pair.isOneStorage();
  if (isSame === false) {
    throw new WnError(
      'usage',
      `${url} is another storage than ${pair.deciding.name}, or a mirror`,
      {
        hint: `${pair.deciding.name} decides, and ${url} doesn’t: both would give out the same claims and numbers`,
      },
    );
  }
  await pair.declare(admin);
  if (isSame === true) return `${url} is a second address of it`;
  return say`${url} is a second address of it, but that couldn’t be tested: ${isSame.message}; if it is a mirror, both will decide, so run: ${wn('anchors remove', [url])}`;
}

/**
 * Declares those of a new ticket's addresses that prove to be the deciding storage. Returns a warning
 * for each that may be, but couldn't be declared.
 */
export async function declareTicketAddresses(
  context: Context,
  repository: Repository,
  urls: readonly string[],
): Promise<readonly UserText[]> {
  const warnings: UserText[] = [];
  const unattended = withoutQuestions(context);
  for (const url of urls) {
    const pair = AddressPair.of(unattended, repository, url, STRONG_TIMEOUT_MS);
    if (pair === null) continue;
    const admin = entitledSigner(repository.replica, await repository.signer(), 'admin');
    const declare = async (): Promise<WnError | null> => {
      if ((await pair.isDeclared()) || !(await pair.hasSlots())) return null;
      if (admin === null) return new WnError('denied', 'this device is no administrator');
      const isSame = await pair.isOneStorage();
      if (isSame === true) await pair.declare(admin);
      return isSame instanceof WnError ? isSame : null;
    };
    const failure = await declare().catch(rethrowIfBug);
    if (failure?.code === 'interrupted') throw failure;
    if (failure === null) continue;
    warnings.push(
      say`claims and numbers need ${pair.ledgerAddress}, because wn couldn’t declare ${url} as the same storage: ${failure.message}; if it is, and no mirror: ${secondAddressCommand(pair.ledgerAddress, url)}`,
    );
  }
  return warnings;
}

/** False if `typed` is no declared address. */
export async function withdrawSecondAddress(
  { context, repository }: ConsensusClient,
  typed: string,
  timeoutMs: number,
): Promise<boolean> {
  if (storageAddressOf(typed) === null) return false;
  const url = completeAddress(context, repository, typed);
  const pair = AddressPair.of(context, repository, url, timeoutMs);
  if (pair === null || !(await pair.isDeclared())) return false;
  await adminOf(repository);
  await pair.withdraw();
  return true;
}

function mayBeSame(first: StorageAddress, second: StorageAddress): boolean {
  const family = ({ kind }: StorageAddress): string => kind.split('-')[0]!;
  return first.kind !== 'folder' && family(first) === family(second);
}

/** The deciding storage, and an address that may lead to it too. */
class AddressPair {
  private readonly statement: SecondAddress;

  private constructor(
    private readonly context: Context,
    private readonly repository: Repository,
    readonly deciding: Remote,
    readonly ledgerAddress: string,
    private readonly second: StorageAddress,
    private readonly timeoutMs: number,
  ) {
    this.statement = new SecondAddress(repository.replica.ws, ledgerAddress, second);
  }

  /** Null unless a storage decides, and `url` is another address of its kind. */
  static of(
    context: Context,
    repository: Repository,
    url: string,
    timeoutMs: number,
  ): AddressPair | null {
    const [deciding, second] = [decidingRemoteOf(repository), storageAddressOf(url)];
    const address = repository.replica.strong.storage?.address ?? '';
    const first = storageAddressOf(address);
    if (deciding === null || first === null || second === null) return null;
    if (!mayBeSame(first, second) || leadsToStorage(address, second)) return null;
    return new AddressPair(context, repository, deciding, address, second, timeoutMs);
  }

  /**
   * Writes a file at the second address, and looks for it at the first. The other direction would
   * pass with a fast mirror. Returns the error if that test can't be made.
   */
  async isOneStorage(): Promise<boolean | WnError> {
    const { ws, ports } = this.repository.replica;
    const probe = `${secondAddressFolder(ws)}/test-${toHex(ports.rng.bytes(16))}`;
    const result = await this.using(this.second, async (second) => {
      if (!(await this.hasSlots())) return false;
      await second.put([[probe, utf8(probe)]]);
      return this.has(probe).finally(() => second.delete([probe], 'now'));
    }).catch(rethrowIfBug);
    if (hasCode(result, 'interrupted')) throw result;
    return result;
  }

  /** Whether the second address has decisions, as the same storage and its mirrors do. */
  async hasSlots(): Promise<boolean> {
    const { ws, strong } = this.repository.replica;
    const folder = `${workspaceFolderName(ws)}/${slotWriterName(strong.storage!.seat)}`;
    return (await this.using(this.second, (second) => second.list(folder))).length > 0;
  }

  isDeclared(): Promise<boolean> {
    return this.has(this.statement.fileName);
  }

  async declare(admin: EntitledSigner): Promise<void> {
    const { statement, repository, deciding, context } = this;
    const inputs = await slotSealingInputs(repository, deciding);
    const frames = [{ time: 0n, frame: statement.sign(admin, context.clock.wallMs()) }];
    const name = statement.fileName;
    const bytes = await sealSegment({ ...EMPTY_SEGMENT, frames }, name, inputs.key, inputs);
    await this.atFirst((storage) => storage.put([[name, bytes]]));
  }

  async withdraw(): Promise<void> {
    await this.atFirst((storage) => storage.delete([this.statement.fileName], 'now'));
    if (!(await this.isDeclared())) return;
    throw new WnError('conflict', `${this.deciding.name} has kept the second address`, {
      safe: 'nothing was changed',
      hint: 'run the same command again',
    });
  }

  private async has(name: string): Promise<boolean> {
    const folder = secondAddressFolder(this.repository.replica.ws);
    const files = await this.atFirst((storage) => storage.list(folder));
    return files.some((file) => file.name === name);
  }

  private atFirst<T>(work: (storage: FileStorage) => Promise<T>): Promise<T> {
    return this.using(storageAddressOf(this.deciding.url)!, work);
  }

  private async using<T>(
    address: StorageAddress,
    work: (storage: FileStorage) => Promise<T>,
  ): Promise<T> {
    const { context, repository, deciding, timeoutMs } = this;
    const opened = openStorage(context, address, repository, deciding.name, { isCached: false });
    const storage = impatient(opened, timeLimitClock(context), timeoutMs);
    return work(storage).finally(() => storage.close());
  }
}
