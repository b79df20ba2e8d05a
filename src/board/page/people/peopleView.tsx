/** Lists the devices and open invitations with their rights, and buttons to revoke them. */
import type { ComponentChildren } from 'preact';
import { useRef } from 'preact/hooks';

import type { Device, Invitation, DevicesAndInvitations } from '../../api.js';
import { postAndRefresh } from '../data/actions.js';
import { useQuery } from '../data/query.js';
import { Avatar } from '../parts/person.js';
import { showTimeAgo, showDateAndTime, useNow } from '../parts/time.js';
import { showAuthor } from '../data/format.js';

export function PeopleView() {
  const { data, refusal } = useQuery<DevicesAndInvitations>('people', (event) => 'people' in event);
  if (data === undefined) return <main class="page">{refusal?.message}</main>;
  const valid = data.devices.filter((device) => device.valid);
  const ended = data.devices.filter((device) => !device.valid);
  return (
    <main class="page">
      <h1 class="hidden">People and devices</h1>
      <section aria-labelledby="members">
        <h2 id="members">People and devices</h2>
        <ul class="lines">
          {valid.map((device) => (
            <DeviceLine key={device.device} device={device} />
          ))}
        </ul>
        <p class="soft">
          <code>wn invite</code> lets somebody in. <code>wn board --phone</code> adds your phone.
        </p>
      </section>
      {data.pending.length > 0 && (
        <section aria-labelledby="pending">
          <h2 id="pending">Open invitations</h2>
          <ul class="lines">
            {data.pending.map((invitation) => (
              <InvitationLine key={invitation.id} invitation={invitation} />
            ))}
          </ul>
        </section>
      )}
      {ended.length > 0 && (
        <section aria-labelledby="ended">
          <h2 id="ended">No longer members</h2>
          <ul class="lines">
            {ended.map((device) => (
              <DeviceLine key={device.device} device={device} />
            ))}
          </ul>
        </section>
      )}
    </main>
  );
}

function DeviceLine({ device }: { device: Device }) {
  const nowMs = useNow();
  const name = showAuthor(device);
  const { lastWrite, invitedBy, right } = device;
  return (
    <li class="line">
      <Avatar name={name} isNamed />
      <div class="line-main">
        <p>
          <strong dir="auto">{name}</strong>
          {device.you && <span class="label">this device</span>}
        </p>
        <p class="soft">{device.valid ? (right ?? 'can read') : 'can’t change anything'}</p>
        <p class="soft">
          {invitedBy !== null && `Let in by ${showAuthor(invitedBy)}. `}
          {lastWrite === null ? (
            'Hasn’t changed anything yet.'
          ) : (
            <time dateTime={lastWrite} title={showDateAndTime(lastWrite)}>
              Last change {showTimeAgo(lastWrite, nowMs)}.
            </time>
          )}
        </p>
      </div>
      {device.revocable && (
        <Revoke id={device.device} name={name}>
          <p>
            From now on, no other device accepts changes from {name}. The files already on that
            device stay there, and can still be read.
          </p>
          <p>You can’t take this back. To let {name} in again, send a new invitation.</p>
        </Revoke>
      )}
    </li>
  );
}

function InvitationLine({ invitation }: { invitation: Invitation }) {
  const { id, right, invitedBy, until, revocable } = invitation;
  return (
    <li class="line">
      <div class="line-main">
        <p>{right}</p>
        <p class="soft">
          {invitedBy !== null && `From ${showAuthor(invitedBy)}. `}
          {until === null ? 'It has no end.' : `Valid until ${showDateAndTime(until)}.`}
        </p>
      </div>
      {revocable && (
        <Revoke id={id} name="this invitation">
          <p>From now on, nobody can join with it.</p>
        </Revoke>
      )}
    </li>
  );
}

interface RevokeProps {
  readonly id: string;
  readonly name: string;
  /** The consequences of revoking, which the confirmation dialog shows. */
  readonly children: ComponentChildren;
}

function Revoke({ id, name, children }: RevokeProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const revoke = (): void => {
    dialog.current!.close();
    void postAndRefresh(`people/${encodeURIComponent(id)}/revoke`, {}, { people: true });
  };
  return (
    <>
      <button
        type="button"
        aria-label={`Revoke ${name}`}
        onClick={() => dialog.current!.showModal()}
      >
        Revoke
      </button>
      <dialog ref={dialog} aria-label={`Revoke ${name}?`}>
        <h2 dir="auto">Revoke {name}?</h2>
        {children}
        <div class="actions">
          <button type="button" class="danger" onClick={revoke}>
            Revoke
          </button>
          <button type="button" onClick={() => dialog.current!.close()}>
            Cancel
          </button>
        </div>
      </dialog>
    </>
  );
}
