/** A worknode's strong state, as `--json` shows it. */
import { hlcFromMs, showTime } from '../../core/model/hlc.js';
import type { StrongNode } from '../../repo/fold/strong.js';
import type { Replica } from '../../repo/replica.js';
import { deviceShown } from './authorship.js';
import { fieldName } from './operations.js';

export interface StrongFacts {
  /**
   * Fields that only strong commits may write, each with the index of the entry that wrote it last.
   */
  readonly owned?: Readonly<Record<string, number>>;
  readonly claim?: {
    readonly owner: string;
    readonly ownerName: string | null;
    readonly token: number;
    readonly until: string;
  };
}

/** Empty for a worknode without strong state. */
export function strongFacts(replica: Replica, strong: StrongNode | null): StrongFacts {
  if (strong === null) return {};
  const owned = [...strong.fields.values()].filter(({ released }) => released === null);
  const { claim } = strong;
  return {
    ...(owned.length > 0 && {
      owned: Object.fromEntries(owned.map(({ path, index }) => [fieldName(path), index])),
    }),
    ...(claim !== null && {
      claim: {
        ...ownerOf(replica, claim.owner),
        token: claim.token,
        until: showTime(hlcFromMs(claim.sinceMs + claim.leaseMs)),
      },
    }),
  };
}

function ownerOf(replica: Replica, owner: string): { owner: string; ownerName: string | null } {
  const { device, deviceName } = deviceShown(replica, owner);
  return { owner: device, ownerName: deviceName };
}
