/** Another ledger replaces the one here whole or not at all, even if that is interrupted. */
import assert from 'node:assert/strict';
import { mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { createDiskPorts } from '../../src/app/workspace/repository.js';
import { realWorld } from '../../src/node/world/world.js';
import { recordsForSync, takeFromSync } from '../../src/app/workspace/ledgerSync.js';
import type { KeyValue, Storage } from '../../src/core/ports.js';
import { compareSuccessions } from '../../src/core/model/successions.js';
import type { Replica, ReplicaPorts } from '../../src/repo/replica.js';
import { copyFolder, removeFolder, tempFolder } from '../conform/tempdir.js';
import { Machine } from './machine.js';
import { openReplica } from '../../src/repo/openReplica.js';

const TASK = '---\nstatus: todo\n---\nBody.\n';
const WRITES = new Set(['append', 'appendAll', 'create', 'remove', 'replace', 'truncate', 'write']);

/** After so many writes to disk and index, every further one fails until there is room again. */
class Room {
  used = 0;

  constructor(public writes: number) {}

  in(ports: ReplicaPorts): ReplicaPorts {
    const storage = this.bound<Storage>(ports.storage);
    const openIndex = async (wipe: boolean): Promise<KeyValue> =>
      this.bound(await ports.openIndex(wipe));
    return { ...ports, storage, openIndex };
  }

  private bound<T extends object>(target: T): T {
    const get = (_: T, name: string): unknown => {
      const found: unknown = Reflect.get(target, name, target);
      if (typeof found !== 'function') return found;
      return (...args: unknown[]): unknown => {
        if (WRITES.has(name) && ++this.used > this.writes) throw new Error('no room');
        return Reflect.apply(found, target, args);
      };
    };
    return new Proxy(target, { get: (of, name) => get(of, String(name)) });
  }
}

const portsAt = (folder: string): ReplicaPorts =>
  createDiskPorts(realWorld, { root: folder, data: join(folder, '.wn') });

describe('a recovery that takes entries away', function () {
  let root: string;
  let lap: Machine;
  /** A copy with entries that the recovery lacked. */
  let behind: string;

  before(async () => {
    root = tempFolder();
    const desk = new Machine(root, 'desk');
    const [key, ticket] = [join(root, 'key'), join(root, 'ticket')];
    mkdirSync(desk.folder);
    await desk.ok('init', '--recovery-key', key);
    desk.write('task.md', TASK);
    await desk.ok('commit');
    await desk.ok('invite', '--act', 'write,strong', '--via', desk.folder, '--out', ticket);
    lap = new Machine(root, 'lap');
    await lap.ok('join', ticket, lap.folder);
    await lap.ok('set', 'task.md', 'status=doing', '--strong');
    await desk.ok('set', 'task.md', 'status=late', '--strong');
    behind = `${desk.folder}-away`;
    renameSync(desk.folder, behind);
    await lap.ok('anchors', 'recover', '--key', key, '--timeout', '1s');
  });
  after(() => removeFolder(root));

  it('is there whole or not at all, wherever the process ends or finds no room', async () => {
    const source = await openReplica(portsAt(lap.folder));
    const right = source.view.hash();
    const take = async (replica: Replica): Promise<void> => {
      const { upTo } = compareSuccessions(replica.strong.successions, source.strong.successions);
      if (upTo === Infinity) return;
      const { records } = await recordsForSync(source, upTo);
      await takeFromSync(replica, upTo, records);
    };
    const seen = new Set<string>();
    let steps = 0;
    for (let writes = 0; writes <= steps; writes++) {
      for (const isKilled of [true, false]) {
        const folder = join(root, `${writes}-${String(isKilled)}`);
        copyFolder(behind, folder);
        const room = new Room(writes);
        let replica = await openReplica(room.in(portsAt(folder)));
        const before = replica.view.hash();
        const isTaken = await take(replica).then(
          () => true,
          () => false,
        );
        if (!isTaken) steps = writes + 1;
        room.writes = Infinity;
        if (isKilled) {
          await replica.close();
          replica = await openReplica(portsAt(folder));
        }
        // Like the next command that writes.
        await replica.transact(() => Promise.resolve());
        const hash = replica.view.hash();
        const isRecovered = replica.strong.successions.length > 0;
        assert.equal(hash, isRecovered ? right : before, `behind ${writes} writes`);
        seen.add(hash);
        await take(replica);
        assert.equal(replica.view.hash(), right);
        await replica.close();
      }
    }
    await source.close();
    assert.ok(steps > 5 && seen.size === 2);
  });
});
