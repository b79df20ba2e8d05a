/** Adds a device as `wn pair` does: shows four words, and then who has joined with them. */
import { useState } from 'preact/hooks';

import type { PairingRights, PairingStatus } from '../../api.js';
import { postAndRefresh } from '../data/actions.js';
import { asSentence } from '../data/format.js';
import { showTimeLeft } from '../parts/time.js';
import { useNow } from '../parts/useNow.js';

const RIGHTS: Readonly<Record<PairingRights, string>> = {
  own: 'My own device',
  write: 'Somebody who may edit',
  read: 'Somebody who may only read',
};

export function Pairing({ status }: { status: PairingStatus | null }) {
  const [rights, setRights] = useState<PairingRights>('own');
  const [isStarting, setStarting] = useState(false);
  if (status !== null) return <OpenPairing key={status.words} status={status} />;
  const start = (): void => {
    setStarting(true);
    void postAndRefresh('pairing', { rights }, { people: true }).then(() => setStarting(false));
  };
  return (
    <div class="actions">
      <select
        aria-label="Whose device"
        value={rights}
        onChange={({ currentTarget }) => setRights(currentTarget.value as PairingRights)}
      >
        {Object.entries(RIGHTS).map(([value, label]) => (
          <option value={value}>{label}</option>
        ))}
      </select>
      <button type="button" class="primary" disabled={isStarting} onClick={start}>
        {isStarting ? 'Starting …' : 'Show four words'}
      </button>
    </div>
  );
}

function OpenPairing({ status }: { status: PairingStatus }) {
  const nowMs = useNow();
  const { state, words, command, expires, isLocalOnly, deviceName, remark } = status;
  return (
    <div class="question pairing" role="status">
      {state === 'waiting' && (
        <>
          <p class="words">
            {words.split('-').map((word) => (
              <span>{word}</span>
            ))}
          </p>
          <p>
            On the other device, run <code>{command}</code>
          </p>
          <p class="soft">
            Anybody who has these words can join, once ({showTimeLeft(expires, nowMs)}).
            {isLocalOnly && ' The other device must be in this local network.'}
          </p>
        </>
      )}
      {state === 'sending' && <p>Sending the workspace to {deviceName} …</p>}
      {state === 'joined' && (
        <p>
          <strong>{deviceName}</strong> has joined. If you didn’t expect that name, revoke the
          device above.
        </p>
      )}
      {remark !== null && <p class="hint">{asSentence(remark)}</p>}
      <button
        type="button"
        onClick={() => void postAndRefresh('pairing/cancel', {}, { people: true })}
      >
        {state === 'waiting' || state === 'sending' ? 'Cancel' : 'Close'}
      </button>
    </div>
  );
}
