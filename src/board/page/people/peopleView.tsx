/** Lists the devices and open invitations: their rights, how they sync, and buttons to revoke them. */
import { useEffect, useState } from 'preact/hooks';

import type {
  Device,
  DeviceConnection,
  Invitation,
  DevicesAndInvitations,
  RevocationNotes,
} from '../../api.js';
import { postAndRefresh, postAndReport } from '../data/actions.js';
import { reloadAffectedQueries, useQuery } from '../data/query.js';
import { askFirst } from '../data/questions.js';
import { Avatar } from '../parts/person.js';
import { showTimeAgo, showDateAndTime } from '../parts/time.js';
import { useNow } from '../parts/useNow.js';
import { asSentence, pluralWithCount, showAuthor } from '../data/format.js';
import { SearchBox } from '../parts/searchBox.js';
import { LINES_MAX, ShortList } from './shortList.js';
import { Pairing } from './pairing.js';

/** `wn up` is another process, and sends the board no events about its connections. */
const POLL_MS = 3000;

export function PeopleView({ who, mayPair }: { who: string; mayPair: boolean }) {
  const { data, refusal } = useQuery<DevicesAndInvitations>('people', (event) => 'people' in event);
  useEffect(() => {
    const timer = setInterval(
      () => document.hidden || void reloadAffectedQueries({ people: true }),
      POLL_MS,
    );
    return () => clearInterval(timer);
  }, []);
  if (data === undefined) return <main class="page">{refusal?.message}</main>;
  const { up, remotes = [], pairing = null } = data;
  const isMany = data.devices.length > LINES_MAX;
  const found = (isMany ? data.devices.toSorted(mostActiveFirst) : data.devices).filter((device) =>
    matches(device, who.trim()),
  );
  const valid = found.filter((device) => device.valid);
  const ended = found.filter((device) => !device.valid);
  const deviceLine = (device: Device) => <DeviceLine key={device.device} device={device} />;
  return (
    <main class="page">
      <h1 class="hidden">People and devices</h1>
      <section aria-labelledby="members">
        <h2 id="members">People and devices</h2>
        {(isMany || who !== '') && (
          <SearchBox part="who" label="Find a device" placeholder="Find a device by name or id" />
        )}
        <ShortList items={valid} noun="devices" line={deviceLine} />
        {found.length === 0 && <p class="soft">No device matches “{who}”.</p>}
        {up !== 'running' && valid.length > 1 && (
          <p class="soft">
            With <code>wn up</code>, this list also shows who is connected and up to date.
          </p>
        )}
      </section>
      <section aria-labelledby="pairing">
        <h2 id="pairing">Add a device</h2>
        {mayPair && <Pairing status={pairing} />}
        <p class="soft">
          <code>wn member invite</code> lets in a device that isn’t online now.{' '}
          <code>wn board --phone</code> adds a phone.
        </p>
      </section>
      {remotes.length > 0 && (
        <section aria-labelledby="remotes">
          <h2 id="remotes">Remotes</h2>
          <ul class="lines">
            {remotes.map((text) => (
              <li class="line">{text}</li>
            ))}
          </ul>
        </section>
      )}
      {data.pending.length > 0 && (
        <section aria-labelledby="pending">
          <h2 id="pending">Open invitations</h2>
          <ShortList
            items={data.pending}
            noun="invitations"
            line={(invitation) => <InvitationLine key={invitation.id} invitation={invitation} />}
          />
        </section>
      )}
      {ended.length > 0 && (
        <section aria-labelledby="ended">
          <h2 id="ended">No longer members</h2>
          <ShortList items={ended} noun="former members" line={deviceLine} />
        </section>
      )}
    </main>
  );
}

/** As `wn device list TEXT`: any part of the name, or at least eight characters of the key. */
function matches({ device, name }: Device, text: string): boolean {
  const folded = (each: string): string => each.normalize('NFC').toLowerCase();
  return folded(name ?? '').includes(folded(text)) || (text.length >= 8 && device.includes(text));
}

/** This device, then the connected ones, then those that wrote last. */
function mostActiveFirst(a: Device, b: Device): number {
  const rank = ({ you, connection }: Device): number => (you ? 0 : connection?.connected ? 1 : 2);
  return rank(a) - rank(b) || (b.lastWrite ?? '').localeCompare(a.lastWrite ?? '');
}

function DeviceLine({ device }: { device: Device }) {
  const nowMs = useNow();
  const name = showAuthor(device);
  const { lastWrite, invitedBy, right, until, connection } = device;
  return (
    <li class="line is-tall">
      <Avatar name={name} isNamed />
      <div class="line-main">
        <p>
          <strong dir="auto">{name}</strong>
          {device.you && <span class="label">this device</span>}
        </p>
        {connection && (
          <p class={connection.connected ? 'connection is-connected' : 'connection'}>
            {showConnection(connection, nowMs)}
          </p>
        )}
        <p class="soft">
          {right ?? 'Has no rights'}
          {until && `, until ${showDateAndTime(until)}`}.
        </p>
        <p class="soft small">
          {invitedBy !== null && `Let in by ${showAuthor(invitedBy)} · `}
          {lastWrite === null ? (
            'No changes yet'
          ) : (
            <time dateTime={lastWrite} title={showDateAndTime(lastWrite)}>
              Last change {showTimeAgo(lastWrite, nowMs)}
            </time>
          )}
        </p>
      </div>
      {device.revocable && (
        <Revoke
          id={device.device}
          name={name}
          paragraphs={[
            `From now on, no other device accepts changes from ${name}. The files already on that device stay there, and can still be read.`,
            `You can’t take this back. To let ${name} in again, send a new invitation.`,
          ]}
        />
      )}
    </li>
  );
}

function showConnection(connection: DeviceConnection, nowMs: number): string {
  const { connected, way, rttMs, behind, ahead, lastSeenAt, error } = connection;
  if (connection.nearby) return 'In the local network · syncs through other devices';
  if (connection.through !== undefined) return `Syncs through ${connection.through}`;
  if (connection.remote !== undefined && !connected) return `Is the remote ${connection.remote}`;
  const how = way === 'relay' ? 'by relay' : way === 'ssh' ? 'by SSH' : 'directly';
  return [
    connected
      ? `Connected ${how}`
      : behind === null && lastSeenAt === null
        ? 'Never reached'
        : 'Not connected',
    connected && rttMs !== null && `${Math.max(1, Math.round(rttMs))} ms`,
    behind === 0 && ahead === 0 && 'up to date',
    behind && `${pluralWithCount(behind, 'commit')} behind`,
    ahead && `${pluralWithCount(ahead, 'commit')} ahead`,
    lastSeenAt && `last seen ${showTimeAgo(lastSeenAt, nowMs)}`,
    error,
  ]
    .filter(Boolean)
    .join(' · ');
}

function InvitationLine({ invitation }: { invitation: Invitation }) {
  const { id, right, invitedBy, until, revocable } = invitation;
  return (
    <li class="line">
      <div class="line-main">
        <p>{asSentence(right)}</p>
        <p class="soft small">
          {invitedBy !== null && `From ${showAuthor(invitedBy)} · `}
          {until === null ? 'It has no end' : `Valid until ${showDateAndTime(until)}`}
        </p>
      </div>
      {revocable && (
        <Revoke
          id={id}
          name="this invitation"
          paragraphs={['From now on, nobody can join with it.']}
        />
      )}
    </li>
  );
}

interface RevokeProps {
  readonly id: string;
  readonly name: string;
  /** The consequences, which the question shows. */
  readonly paragraphs: readonly string[];
}

function Revoke({ id, name, paragraphs }: RevokeProps) {
  const [isFetching, setFetching] = useState(false);
  const revoke = async (): Promise<void> => {
    const path = `people/${encodeURIComponent(id)}/revoke`;
    setFetching(true);
    const preview = await postAndRefresh<RevocationNotes>(`${path}-preview`, {}, { people: true });
    setFetching(false);
    if (preview === null) return;
    const all = [...paragraphs, ...preview.notes];
    if (await askFirst({ title: `Revoke ${name}?`, paragraphs: all, action: 'Revoke' }))
      await postAndReport(path, {}, `Revoked ${name}.`);
  };
  return (
    <button
      type="button"
      aria-label={`Revoke ${name}`}
      aria-busy={isFetching}
      onClick={() => void (isFetching || revoke())}
    >
      {isFetching ? 'Fetching…' : 'Revoke'}
    </button>
  );
}
