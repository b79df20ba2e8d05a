/** A server's own folders: links that lead outside, keys, and files of other accounts. */
import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { Seeded } from '../../sim/random.js';
import {
  type Device,
  discard,
  PRODUCT_TEST_MS,
  scratch,
  twoDevices,
} from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { skip } from '../../support/skip.js';

const newKey = () =>
  String(generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }));

function asRoot(title: string, test: () => Promise<void>): void {
  it(title, function () {
    return process.geteuid?.() === 0 ? test() : skip(this, 'only root can give files to others');
  });
}

describe('a server’s folder', function () {
  this.timeout(PRODUCT_TEST_MS);
  let [top, web, lap] = ['', null as never as Device, null as never as Device];

  beforeEach(async () => {
    [web, lap] = await twoDevices((top = scratch()), InProcessDevice);
  });
  afterEach(() => discard(top));

  const at = (device: Device, path: string) => join(device.root, path);
  const isThere = (path: string) => fs.lstatSync(path, { throwIfNoEntry: false }) !== undefined;
  function link(device: Device, path: string, target: string): void {
    fs.mkdirSync(dirname(at(device, path)), { recursive: true });
    fs.rmSync(at(device, path), { force: true });
    fs.symlinkSync(target, at(device, path));
  }
  const keep = (device: Device) => device.json(['config', 'links.outside', 'keep']);
  async function share(exit = 0): Promise<void> {
    await web.json(['commit', '-m', 'work'], exit);
    await lap.json(['sync']);
  }
  function linksIn(root: string, folder = ''): string[] {
    return fs.readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
      const path = join(folder, entry.name);
      if (entry.isSymbolicLink()) return `${path} -> ${fs.readlinkSync(join(root, path))}`;
      return entry.isDirectory() && entry.name !== '.wn' ? linksIn(root, path) : [];
    });
  }

  it('is cloned with all its links, and cron then has nothing to say', async () => {
    const random = new Seeded(140);
    const folders = ['alternatives', 'ssl/certs', 'systemd/system/a.wants', 'nginx/sites', 'rc2.d'];
    for (let n = 0; n < 100; n++) web.write(`${random.pick(folders)}/${n}.conf`, `n = ${n}\n`);
    for (let n = 0; n < 400; n++) {
      const targets = [`/usr/lib/x/${n}`, `../../../../proc/${n}`, `${n % 100}.conf`, '/dev/null'];
      link(web, `${random.pick(folders)}/link-${n}`, random.pick([...targets, web.root, '/']));
    }
    web.write('ssl/private/host.key', newKey());
    web.write('shadow', 'root:*:19000:0:99999:7:::\n');
    await keep(web);
    await web.json(['config', 'commit.allowSecrets', 'ssl/private,shadow']);
    await web.json(['commit', '-m', 'import']);
    const copy = web.in(join(top, 'copy'));
    await web.in(top).json(['clone', web.root, copy.root, '--config', 'links.outside=keep']);
    assert.equal(linksIn(web.root).length, 400);
    assert.deepEqual(linksIn(copy.root), linksIn(web.root));
    assert.ok(isThere(at(copy, 'shadow')));
    await web.json(['remote', 'add', 'copy', copy.root]);
    await web.json(['sync']);
    for (const device of [web, copy, web, copy, web, copy]) {
      const { status, stdout, stderr } = await device.run([
        'schedule',
        'run',
        '--quiet',
        '--commit',
      ]);
      assert.deepEqual([status, stdout + stderr], [0, '']);
    }
  });

  it('names the setting, and keeps a copy without it in sync', async () => {
    link(web, 'editor', '/usr/bin/vi');
    link(web, 'inner', 'a.md');
    assert.match((await web.run(['commit', '-m', 'x'])).stdout, /wn config links\.outside keep/);
    await lap.json(['sync']);
    await lap.json(['config', 'publish.link', join(top, 'live')]);
    await keep(web);
    link(web, 'inner', '/etc/hosts');
    web.write('b.md', 'b\n');
    await web.json(['commit', '-m', 'links']);
    const { stdout, stderr } = await lap.run(['sync']);
    assert.match(stdout, /doesn’t keep links .* lacks (editor|inner)/);
    assert.match(stdout + stderr, /live lacks the links .*: editor/);
    await lap.json(['status', '--check']);
    assert.deepEqual(linksIn(lap.root), []);
    assert.deepEqual(fs.readdirSync(join(top, 'live')).sort(), ['a.md', 'b.md']);
    await lap.json(['sync', '-m', 'nothing']);
    await keep(lap);
    assert.deepEqual(linksIn(lap.root), ['editor -> /usr/bin/vi', 'inner -> /etc/hosts']);
    assert.deepEqual(linksIn(join(top, 'live')), []);
  });

  it('reads no other file as ignore rules through a received link', async () => {
    fs.mkdirSync(join(top, 'private'));
    fs.writeFileSync(join(top, 'private/rules'), 'a.md\nnew.md\n');
    await keep(web);
    await keep(lap);
    link(web, 'one/.wnignore', join(top, 'private/rules'));
    link(web, 'out', join(top, 'private'));
    await share();
    assert.ok(isThere(at(web, 'one/.wnignore')) && !isThere(at(lap, 'one/.wnignore')));
    link(web, 'two/.gitignore', '../out/rules');
    await web.json(['commit', 'two/.gitignore', '--force', '-m', 'chain']);
    await lap.run(['sync']);
    lap.write('two/new.md', 'x\n');
    assert.match((await lap.run(['status'])).stdout, /is a link to no readable file/);
  });

  it('keeps a folder that was moved to another disk, until wn rm', async () => {
    web.write('videos/a.txt', 'a\n');
    await keep(web);
    await keep(lap);
    await share();
    fs.renameSync(at(web, 'videos'), join(top, 'videos'));
    link(web, 'videos', join(top, 'videos'));
    for (const _ of [1, 2]) await share(3);
    assert.deepEqual(fs.readdirSync(at(lap, 'videos')), ['a.txt']);
    assert.match((await web.run(['status'])).stdout, /wn rm videos/);
    lap.write('videos/b.txt', 'b\n');
    await lap.run(['sync', '-m', 'more']);
    assert.deepEqual(fs.readdirSync(join(top, 'videos')), ['a.txt']);
    assert.match(await web.refuses(['rm', 'videos'], 1, 'exists'), /b\.txt has received changes/);
    await web.json(['restore', 'videos', '--at', 'HEAD', '--to', join(top, 'rescued')]);
    assert.deepEqual(fs.readdirSync(join(top, 'rescued/videos')), ['a.txt', 'b.txt']);
    await web.json(['rm', '--force', 'videos']);
    await share();
    assert.deepEqual(linksIn(lap.root), [`videos -> ${join(top, 'videos')}`]);
    assert.deepEqual(fs.readdirSync(join(top, 'videos')), ['a.txt']);
  });

  for (const isConcurrent of [false, true]) {
    it(`writes no file through a link whose path becomes a folder (concurrent: ${isConcurrent})`, async () => {
      fs.mkdirSync(join(top, 'outside'));
      await keep(web);
      await keep(lap);
      link(lap, 'out', join(top, 'outside'));
      await lap.json(isConcurrent ? ['commit', '-m', 'link'] : ['sync', '-m', 'link']);
      fs.rmSync(at(web, 'out'), { force: true });
      web.write('out/deep/owned', 'owned\n');
      await share();
      assert.deepEqual(fs.readdirSync(join(top, 'outside')), []);
      assert.ok(fs.lstatSync(at(lap, 'out')).isDirectory() && isThere(at(lap, 'out/deep/owned')));
    });
  }

  it('has one link after two devices have made the same, also under a tag', async () => {
    web.write('enabled/README', 'x\n');
    await share();
    for (const device of [web, lap]) {
      link(device, 'enabled/shop', '../a.md');
      link(device, 'enabled/blog', `../${device.name}.md`);
      await device.json(['commit', '-m', 'enable']);
    }
    for (const _ of [1, 2]) await lap.json(['sync']);
    for (const device of [web, lap]) {
      const names = fs.readdirSync(at(device, 'enabled')).map((name) => name.replace(/~.*/, '~'));
      assert.deepEqual(names.sort(), ['README', 'blog', 'blog~', 'shop']);
      assert.equal((await device.json(['conflicts'])).result!['total'], 1);
    }
  });

  for (const form of ['relative', 'absolute']) {
    it(`keeps a certificate with its key until the new key syncs, with ${form} links`, async () => {
      const issue = (n: number) => {
        web.write(`archive/cert${n}.pem`, `certificate ${n}\n`);
        web.write(`archive/key${n}.pem`, newKey());
        const folder = form === 'relative' ? '../archive' : at(web, 'archive');
        for (const name of ['cert', 'key'])
          link(web, `live/${name}.pem`, `${folder}/${name}${n}.pem`);
      };
      const numbers = () => linksIn(at(lap, 'live')).map((each) => each.at(-5));
      await keep(web);
      await keep(lap);
      issue(1);
      await web.json(['commit', '.', 'archive/key1.pem', '--force', '-m', 'first']);
      issue(2);
      fs.rmSync(at(web, 'archive/key1.pem'));
      const { stdout } = await web.run(['commit', '-m', 'renew']);
      assert.match(stdout, /live\/cert\.pem.* waits for archive\/key2\.pem/);
      assert.match(stdout, /wn config commit\.allowSecrets archive/);
      await lap.json(['sync']);
      assert.deepEqual(numbers(), ['1', '1']);
      assert.ok(isThere(at(lap, 'archive/key1.pem')));
      await web.json(['config', 'commit.allowSecrets', 'archive']);
      await web.json(['commit', '-m', 'key']);
      await lap.json(['sync']);
      assert.deepEqual(numbers(), ['2', '2']);
      assert.ok(isThere(at(lap, 'archive/key2.pem')));
    });
  }

  const EXAMPLE = 'HOST=a\nPORT=1\nUSER=app\nMODE=prod\nLOG=info\n';
  const TOKEN = `TOKEN=ghp_${'a1'.repeat(18)}\n`;
  for (const [name, text] of [
    ['.env', EXAMPLE + TOKEN],
    ['.env', EXAMPLE],
    ['settings', EXAMPLE + TOKEN],
  ]) {
    it(`doesn’t commit a secret ${name} of ${text.length} bytes as a move of its example`, async () => {
      web.write('env.example', EXAMPLE);
      await share();
      web.write(name, text);
      fs.rmSync(at(web, 'env.example'));
      await share(3);
      assert.ok(!isThere(at(lap, name)));
      await web.json(['commit', '.', name, '--force', '-m', 'meant']);
      await share();
      assert.ok(isThere(at(lap, name)) && !isThere(at(lap, 'env.example')));
      // A secret that is committed already moves like any file.
      fs.renameSync(at(web, name), at(web, `${name}.local`));
      await share();
      assert.ok(isThere(at(lap, `${name}.local`)));
    });
  }

  it('takes absolute folders for commit.allowSecrets, and says which ones it drops', async () => {
    const allow = (folder: string) => web.run(['config', 'commit.allowSecrets', folder]);
    assert.equal((await allow(at(web, 'ssh'))).stdout, 'ssh\n');
    assert.match((await allow('ssl')).stderr, /no longer has ssh; .*commit.allowSecrets ssh,ssl/);
    assert.equal((await allow('ssh,ssl')).stderr, '');
  });

  it('doesn’t commit a key that a colleague’s move brings into an allowed folder', async () => {
    web.write('mine/README', 'x\n');
    web.write('certs/README', 'y\n');
    await share();
    await lap.json(['config', 'commit.allowSecrets', 'certs']);
    lap.write('mine/deep/own.key', newKey());
    for (const [from, to] of [
      ['mine', 'certs/mine'],
      ['certs/mine', 'certs/other'],
    ] as const) {
      await web.json(['mv', from, to]);
      await lap.json(['sync']);
      assert.ok(isThere(at(lap, `${to}/deep/own.key`)));
      await lap.json(['sync', '-m', 'all'], 3);
      assert.ok(!isThere(at(web, `${to}/deep/own.key`)));
    }
    await lap.json(['commit', 'certs/other/deep/own.key', '-m', 'meant']);
    await lap.json(['sync']);
    assert.ok(isThere(at(web, 'certs/other/deep/own.key')));
  });

  const ownership = (path: string) => {
    const { uid, gid, mode } = fs.lstatSync(path);
    return `${uid}:${gid} ${(mode & 0o7777).toString(8)}`;
  };
  const PATHS = ['db', 'db/db.conf', 'db/key', 'db/run', 'db/link'];
  function replaceFiles(): void {
    for (const file of ['db.conf', 'key', 'run']) {
      web.write('new', '');
      fs.renameSync(at(web, 'new'), at(web, `db/${file}`));
    }
  }
  const removals: Record<string, () => Promise<unknown>> = {
    'an uncommitted delete': async () => {
      fs.rmSync(at(web, 'db'), { recursive: true });
      return web.json(['restore', 'db']);
    },
    'a committed delete': async () => {
      await web.json(['rm', 'db']);
      return web.json(['restore', 'db', '--at', 'HEAD~1']);
    },
    'a colleague’s renames': async () => {
      for (const line of [['mv', 'db', 'old'], ['sync']]) await lap.json(line);
      fs.rmSync(at(web, 'old'), { recursive: true });
      await web.json(['restore', 'old']);
      await web.json(['mv', 'old/key', 'old/key2']);
      fs.rmSync(at(web, 'old/key2'));
      await web.json(['restore', 'old/key2']);
      for (const line of [['sync'], ['mv', 'old/key2', 'old/key'], ['mv', 'old', 'db'], ['sync']])
        await lap.json(line);
    },
    'a restore to another folder': async () => {
      await web.json(['restore', 'db', '--at', 'HEAD', '--to', join(top, 'then')]);
      fs.rmSync(at(web, 'db'), { recursive: true });
      fs.renameSync(join(top, 'then/db'), at(web, 'db'));
    },
    'a script has moved new files over them': async () => {
      replaceFiles();
      await web.json(['restore', 'db']);
    },
    'cron has committed such files': async () => {
      replaceFiles();
      await web.json(['commit', '-m', 'cron']);
      await web.json(['commit', '-m', 'cron']);
      await web.json(['restore', 'db', '--at', 'HEAD~1']);
    },
    'an undo': async () => {
      await web.json(['rm', 'db']);
      return web.json(['undo']);
    },
    'a colleague’s delete and undo': async () => {
      for (const line of [['rm', 'db'], ['sync'], ['undo'], ['sync']]) await lap.json(line);
    },
  };
  for (const [name, removeAndRestore] of Object.entries(removals)) {
    asRoot(`gives owners and modes back after ${name}, but no setuid`, async () => {
      for (const file of ['db.conf', 'key', 'run']) web.write(`db/${file}`, `${file}\n`);
      link(web, 'db/link', 'key');
      fs.chmodSync(at(web, 'db/key'), 0o600);
      fs.chmodSync(at(web, 'db/run'), 0o755);
      await share();
      for (const path of PATHS) fs.lchownSync(at(web, path), 105, 110);
      for (const [path, mode] of [
        ['db', 0o2750],
        ['db/db.conf', 0o640],
        ['db/run', 0o4750],
      ] as const)
        fs.chmodSync(at(web, path), mode);
      await share();
      await removeAndRestore();
      assert.deepEqual(
        PATHS.map((path) => ownership(at(web, path))),
        ['2750', '640', '600', '750', '777'].map((mode) => `105:110 ${mode}`),
      );
      assert.equal(ownership(at(lap, 'db/key')), '0:0 600');
    });
  }

  asRoot('says once that owners don’t travel', async () => {
    for (const [file, isSaid] of [
      ['one', true],
      ['two', false],
    ] as const) {
      web.write(file, 'x\n');
      fs.chownSync(at(web, file), 105, 110);
      const { stdout } = await web.run(['commit', '-m', file]);
      assert.equal(/belongs to another account/.test(stdout), isSaid);
    }
  });

  asRoot('says that its store belongs to another account', async () => {
    fs.chownSync(at(web, '.wn'), 33, 33);
    for (const command of ['status', 'doctor'])
      assert.match((await web.run([command])).stdout, /\.wn belongs to another account \(33\)/);
  });
});
