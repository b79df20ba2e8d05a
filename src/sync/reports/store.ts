/**
 * The newest report of each server, as far as this copy has heard. Each device has a file of its own,
 * so taking a report costs the same among any number of servers, also in a process that has just begun.
 * The files are caches: a lost report returns with the server's next sync.
 */
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import { orNull, rethrowIfBug } from '../../core/errors.js';
import { Listeners } from '../../core/listeners.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { decodeReport, isSignedByServer, type SignedReport } from './format.js';

const FOLDER = 'reports';
/** A device can sign reports for any number of places, and must not fill an anchor with them. */
export const PLACES_PER_DEVICE_MAX = 1_024;
/**
 * A report's age leaves out the time on the wire. So smaller gains aren't passed on, or a report that
 * circles among anchors would stay young for ever.
 */
export const HEARSAY_GAIN_MS = 10_000;

export interface HeldReport {
  readonly report: SignedReport;
  /** When the server last sent it to anybody, by this machine's monotonic clock. */
  readonly heardMs: number;
  /** True if it came from the server itself or from a caller, so that this copy's remotes may lack it. */
  readonly isCollected: boolean;
}

export interface ArrivedReport {
  readonly bytes: Uint8Array;
  readonly ageMs: number;
  /** The admitted peer that has sent it. */
  readonly from: DeviceId;
  readonly isFromCaller: boolean;
}

/** `stranger`: no commit here gives its device a right. */
type ReportVerdict = 'taken' | 'old' | 'malformed' | 'forged' | 'stranger' | 'surplus';

type StoredReport = readonly [base64: string, heardWallMs: number, isCollected: boolean];

const stores = new WeakMap<Replica, ReportStore>();

export function reportStoreOf(replica: Replica): ReportStore {
  return stores.getOrInsertComputed(replica, () => new ReportStore(replica));
}

export class ReportStore {
  private readonly byDevice = new Map<DeviceId, Map<string, HeldReport>>();
  /** For each device, the content of its file when this process last read it. */
  private readonly lastRead = new Map<DeviceId, string>();
  private readonly unsaved = new Set<DeviceId>();
  private saving: Promise<void> | null = null;
  private hasReadAll = false;
  private readonly listeners = new Listeners<[held: HeldReport, isChanged: boolean]>();

  constructor(private readonly replica: Replica) {}

  /** `isChanged` is false if the server has only been heard again. Returns a function to stop. */
  readonly listen = this.listeners.add;

  /** With what other processes have stored. */
  async all(): Promise<readonly HeldReport[]> {
    if (!(this.hasReadAll && this.isOnlyProcess)) {
      for (const path of await this.replica.ports.storage.list(FOLDER))
        this.placesOf(path.slice(FOLDER.length + 1));
      this.hasReadAll = true;
    }
    return [...this.byDevice.values()].flatMap((places) => [...places.values()]);
  }

  of(device: DeviceId, place: string): HeldReport | undefined {
    return this.placesOf(device).get(place);
  }

  ofDevice(device: DeviceId): readonly HeldReport[] {
    return [...this.placesOf(device).values()];
  }

  /** True if the device had a right, and has none now. Nobody takes its reports any more. */
  hasLeft(device: DeviceId): boolean {
    return (
      this.replica.authority.deviceOf(device).caps.length > 0 && !hasAnyRight(this.replica, device)
    );
  }

  /** Call it between writes to the replica. */
  take({ bytes, ageMs, from, isFromCaller }: ArrivedReport): ReportVerdict {
    const { ports, ws } = this.replica;
    const report = decodeReport(bytes);
    if (report === null) return 'malformed';
    const { device, place } = report;
    // A new server's first report comes before the commit that introduces it.
    if (device !== from && !hasAnyRight(this.replica, device)) return 'stranger';
    const places = this.placesOf(device);
    const held = places.get(place);
    if (held === undefined && places.size >= PLACES_PER_DEVICE_MAX) return 'surplus';
    const isKnown = held !== undefined && Buffer.compare(held.report.bytes, bytes) === 0;
    if (held !== undefined && !isKnown && !isNewer(report, held.report)) return 'old';
    if (!isKnown && !isSignedByServer(ws, report)) return 'forged';
    const heardMs = Math.max(ports.clock.monotonicMs() - ageMs, held?.heardMs ?? -Infinity);
    if (isKnown && device !== from && heardMs - held.heardMs < HEARSAY_GAIN_MS) return 'taken';
    this.put({ report, heardMs, isCollected: device === from || isFromCaller }, !isKnown);
    return 'taken';
  }

  putOwn(report: SignedReport): SignedReport {
    const held = { report, heardMs: this.replica.ports.clock.monotonicMs(), isCollected: false };
    const places = this.byDevice.get(report.device);
    // An idle run of a server writes nothing.
    if (places?.get(report.place)?.report === report) places.set(report.place, held);
    else this.put(held, true);
    return report;
  }

  /** Resolves once the files have all that was taken, or the disk has refused it. */
  async saved(): Promise<void> {
    await this.saving;
  }

  private get isOnlyProcess(): boolean {
    return this.replica.ports.isBare === true;
  }

  private put(held: HeldReport, isChanged: boolean): void {
    const { device, place } = held.report;
    this.byDevice.getOrInsertComputed(device, () => new Map()).set(place, held);
    this.unsaved.add(device);
    this.saving ??= this.save();
    this.listeners.notify(held, isChanged);
  }

  private async save(): Promise<void> {
    const { storage, clock } = this.replica.ports;
    for (const device of this.unsaved) {
      this.unsaved.delete(device);
      const toWallMs = clock.wallMs() - clock.monotonicMs();
      const stored = [...this.byDevice.get(device)!.values()].map(
        ({ report, heardMs, isCollected }): StoredReport => [
          Buffer.from(report.bytes).toString('base64'),
          Math.round(heardMs + toWallMs),
          isCollected,
        ],
      );
      // On a full disk, the reports stay in memory.
      await storage
        .replace(`${FOLDER}/${device}`, encodeCheckedJson(stored), false)
        .catch(rethrowIfBug);
    }
    this.saving = null;
  }

  private placesOf(device: DeviceId): ReadonlyMap<string, HeldReport> {
    const { storage, clock } = this.replica.ports;
    const places = this.byDevice.getOrInsertComputed(device, () => new Map<string, HeldReport>());
    if (this.isOnlyProcess && this.lastRead.has(device)) return places;
    const bytes = orNull(() => storage.readSync(`${FOLDER}/${device}`));
    const content = Buffer.from(bytes ?? []).toString('latin1');
    if (content === this.lastRead.get(device)) return places;
    this.lastRead.set(device, content);
    const stored = decodeCheckedJson(bytes);
    if (!Array.isArray(stored)) return places;
    for (const [base64, heardWallMs, isCollected] of stored as readonly StoredReport[]) {
      const report = decodeReport(Buffer.from(String(base64), 'base64'));
      if (report?.device !== device) continue;
      const known = places.get(report.place);
      const heardMs = clock.monotonicMs() - Math.max(0, clock.wallMs() - heardWallMs);
      const isChanged = known === undefined || isNewer(report, known.report);
      if (!isChanged && (isNewer(known.report, report) || heardMs <= known.heardMs)) continue;
      const held = { report, heardMs: Math.max(heardMs, known?.heardMs ?? -Infinity), isCollected };
      places.set(report.place, held);
      if (isChanged) this.listeners.notify(held, true);
    }
    return places;
  }
}

/** A restored server may sign two reports with one serial. All copies must then choose the same. */
function isNewer(a: SignedReport, b: SignedReport): boolean {
  return (a.serial - b.serial || Buffer.compare(a.bytes, b.bytes)) > 0;
}

export function hasAnyRight({ authority, ports }: Replica, device: DeviceId): boolean {
  return authority.capsInForce(device, ports.clock.wallMs()).length > 0;
}
