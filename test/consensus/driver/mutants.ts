/**
 * Bugs that a consensus program must not have, added to members from outside. The simulator must
 * detect each of them.
 */
import type { Storage } from '../../../src/core/ports.js';
import type { RunningMember } from '../../../src/consensus/driver/member.js';
import type { Mutant } from './machine.js';

const WAL = 'strong/raft';

/** Wraps a storage and replaces some of its methods. */
function through(storage: Storage, change: Partial<Storage>): Storage {
  return new Proxy(storage, {
    get: (target, name) => {
      const changed = change[name as keyof Storage];
      if (changed !== undefined) return changed;
      const own: unknown = Reflect.get(target, name, target);
      return typeof own === 'function' ? (own.bind(target) as unknown) : own;
    },
  });
}

/** Treats appends to the write-ahead log as durable at once. */
const acknowledgeBeforePersist: Mutant = {
  storage: (storage) =>
    through(storage, {
      append: async (path, bytes) => {
        const written = storage.append(path, bytes);
        if (path === WAL) written.catch(() => undefined);
        else await written;
      },
    }),
};

/** Continues the log after a torn record instead of cutting it off. */
const keepTornTail: Mutant = {
  storage: (storage) => {
    let isOpening = true;
    return through(storage, {
      replace: async (path, bytes) => {
        if (path !== WAL || !isOpening || (await storage.size(path)) === null) {
          return storage.replace(path, bytes);
        }
        isOpening = false;
      },
    });
  },
};

/** Commits an entry of an earlier term once a majority has it (Figure 8 of the Raft paper). */
export const countOldTerms: Mutant = {
  member: (member) => {
    const { log } = member['raft'].raft;
    log.maybeCommit = ({ index }) => {
      if (index <= log.committed) return false;
      log.commitTo(index);
      return true;
    };
  },
};

/** Sends a vote before it is on disk. */
const skipVoteSync: Mutant = {
  member: (member) => {
    const raft = member['raft'];
    const ready = raft.ready.bind(raft);
    raft.ready = () => {
      const made = ready();
      return { ...made, mustSync: made.entries.length > 0 };
    };
  },
};

/** Applies configuration changes too late while `isLate` returns true. */
export function applyLate(isLate: (member: RunningMember) => boolean): Mutant {
  return {
    member: (member) => {
      const raft = member['raft'];
      const apply = raft.applyConfChange.bind(raft);
      raft.applyConfChange = (change) => (isLate(member) ? raft.raft.tracker.conf : apply(change));
    },
  };
}

/** Sends the signature of a root before the entries are on disk. */
const signBeforeSync: Mutant = {
  member: (member: RunningMember) => {
    const [voting, certifier] = [member['voting'], member['certifier']];
    const sign = voting.sign.bind(voting);
    voting.sign = (ballot) => {
      const vote = sign(ballot);
      if (vote !== null) certifier.vote(vote);
      return vote;
    };
  },
};

/** Bugs that random histories detect soon. The others need a special history. */
export const MUTANTS: Readonly<Record<string, Mutant>> = {
  acknowledgeBeforePersist,
  keepTornTail,
  skipVoteSync,
  signBeforeSync,
};
