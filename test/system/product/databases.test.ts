/** Syncs databases while the real `sqlite3` has them open, or after it has crashed. */
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import {
  discard,
  PRODUCT_TEST_MS,
  scratch,
  twoDevices,
  type Device,
} from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { skip, whyNo } from '../../support/skip.js';
import { query, SqliteShell } from '../support/sqlite.js';

const [PARTLY, BUSY] = [3, 11];
const SPILL = `pragma cache_size=1; begin; insert into t select zeroblob(3000) from generate_series(1, 50);`;

describe('a SQLite database', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let ann: Device;
  let ben: Device;
  let shell: SqliteShell;

  before(function () {
    const why = whyNo('sqlite3', '-version', 'sqlite3');
    if (why !== null) skip(this, why);
  });
  beforeEach(async () => {
    [folder, shell] = [scratch(), new SqliteShell()];
    [ann, ben] = await twoDevices(folder, InProcessDevice);
  });
  afterEach(async () => {
    await shell.kill();
    discard(folder);
  });

  const fileOf = ({ root }: Device): string => join(root, 'data/books.db');
  const rowsOf = (file: string): string => query(file, 'select * from t').join();
  const resultOf = async (line: string, exit = 0): Promise<string> =>
    JSON.stringify((await ben.json(line.split(' '), exit)).result);

  async function add(device: Device, row: string): Promise<void> {
    query(fileOf(device), `insert into t values('${row}')`);
    await device.json(['commit']);
  }

  async function openOnBen(mode: string): Promise<void> {
    fs.mkdirSync(join(ann.root, 'data'));
    query(fileOf(ann), `pragma journal_mode=${mode}; create table t(name)`);
    await ann.json(['commit']);
    await ben.json(['sync']);
    await shell.open(fileOf(ben));
    await shell.run(`pragma journal_mode=${mode}; select * from t;`);
  }

  for (const mode of ['wal', 'delete']) {
    it(`is replaced only once it is closed (${mode})`, async () => {
      await openOnBen(mode);
      await add(ann, 'ann');
      await ben.json(['sync'], PARTLY);
      assert.match(await resultOf('status'), /"inUse":.*books.db.*a program has it open/);
      await shell.close();
      await ben.json(['sync']);
      assert.equal(rowsOf(fileOf(ben)), 'ann');
    });

    it(`waits after a crash until SQLite has recovered it (${mode})`, async () => {
      await openOnBen(mode);
      await shell.run(`insert into t values('ben');`, SPILL);
      await shell.kill();
      const { result } = await ben.json(['commit'], PARTLY);
      const { refused } = result as { refused: [{ why: string }] };
      execSync(refused[0].why.split('run: ')[1]!);
      await ben.json(['sync', '-m', 'recovered']);
      assert.equal(rowsOf(fileOf(ann)), 'ben');
    });
  }

  for (const mode of ['persist', 'memory']) {
    it(`is committed between transactions, but not within one (${mode})`, async () => {
      await openOnBen(mode);
      await shell.run(`insert into t values('ben');`, SPILL);
      assert.match(await resultOf('commit --force', PARTLY), /is changing this database/);
      await shell.run('rollback;');
      await ben.json(['sync', '-m', 'done']);
      assert.equal(rowsOf(fileOf(ann)), 'ben');
    });
  }

  it('is neither blocked nor damaged by a log that a checkpoint has copied', async () => {
    await openOnBen('wal');
    await shell.run(`insert into t values('ben'); pragma wal_checkpoint;`);
    await shell.kill();
    await ben.json(['sync', '-m', 'ben']);
    await add(ann, 'ann');
    await ben.json(['sync']);
    assert.equal(rowsOf(fileOf(ben)), 'ben,ann');
  });

  for (const [state, mode, ...lastWords] of [
    ['with new rows', 'wal', `insert into t values('crash');`],
    [
      'that a checkpoint has copied',
      'wal',
      `insert into t values('crash'); pragma wal_checkpoint;`,
    ],
    ['of half a transaction', 'delete', SPILL],
  ] as const) {
    it(`isn't restored beside a log ${state}, if it was deleted or overwritten`, async () => {
      await openOnBen(mode);
      await shell.run(...lastWords);
      await shell.kill();
      const log = fileOf(ben) + (mode === 'wal' ? '-wal' : '-journal');
      const restore = ['restore', 'data/books.db', '--at', '@'];
      for (const destroy of [(file) => fs.writeFileSync(file, 'oops'), fs.rmSync]) {
        destroy(fileOf(ben));
        const { error } = await ben.json(restore, BUSY);
        assert.match(
          JSON.stringify(error),
          /books.db-\w+ is left from the database that was there/,
        );
      }
      fs.renameSync(log, join(folder, 'old log'));
      await ben.json(restore);
      assert.equal(rowsOf(fileOf(ben)), '');
    });
  }

  it("isn't restored while a program has the deleted database open", async () => {
    await openOnBen('wal');
    fs.rmSync(fileOf(ben));
    await ben.json(['restore', 'data/books.db', '--at', '@'], BUSY);
    await shell.kill();
    await ben.json(['restore', 'data/books.db', '--at', '@']);
  });

  it("isn't moved to the log of a deleted database, and isn't lost meanwhile", async () => {
    await openOnBen('wal');
    await shell.open(join(ben.root, 'old.db'));
    await shell.run(`pragma journal_mode=wal; create table t(name); insert into t values('old');`);
    await shell.kill();
    fs.rmSync(join(ben.root, 'old.db'));
    await ann.json(['mv', 'data/books.db', 'old.db']);
    await ben.json(['sync'], PARTLY);
    assert.deepEqual([fileOf(ben), join(ben.root, 'old.db')].map(fs.existsSync), [true, false]);
    fs.rmSync(join(ben.root, 'old.db-wal'));
    await ben.json(['sync']);
    assert.equal(rowsOf(join(ben.root, 'old.db')), '');
  });

  it('leaves a copied log behind when it changes and its folder moves', async () => {
    await openOnBen('wal');
    await shell.run(`insert into t values('ben'); pragma wal_checkpoint;`);
    await shell.kill();
    await ben.json(['sync', '-m', 'ben']);
    await add(ann, 'ann');
    await ann.json(['mv', 'data', 'moved']);
    await ben.json(['sync']);
    assert.equal(rowsOf(join(ben.root, 'moved/books.db')), 'ben,ann');
    assert.equal(fs.existsSync(join(ben.root, 'data')), false);
  });

  it('follows a move of its folder once it is closed, with its new rows', async () => {
    await openOnBen('wal');
    await ann.json(['mv', 'data', 'moved']);
    await ben.json(['sync'], PARTLY);
    await shell.run(`insert into t values('ben');`);
    await shell.close();
    await ben.json(['sync', '-m', 'ben']);
    assert.equal(rowsOf(join(ann.root, 'moved/books.db')), 'ben');
    assert.equal(fs.existsSync(join(ben.root, 'data')), false);
  });

  it('keeps the version that lost while programs write on', async () => {
    await openOnBen('delete');
    await shell.close();
    await add(ben, 'lost');
    await add(ann, 'ann');
    await ben.json(['sync']);
    await add(ben, 'two');
    assert.match(await resultOf('conflicts'), /"total":1/);
    await ben.json(['sync']);
    await add(ben, 'three');
    await add(ann, 'four');
    await ben.json(['sync']);
    for (const data of [ann, ben].map(({ root }) => join(root, 'data'))) {
      const rows = fs.readdirSync(data).map((name) => rowsOf(join(data, name)));
      assert.deepEqual(rows.sort(), ['ann,two,four', 'lost']);
    }
  });
});
