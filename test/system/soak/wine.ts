/** Packs and installs `wn` on Windows under Wine, and uses it there as a user would. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { CHECKOUT, NODE_FOLDER, WineMachine, type WineOptions } from '../support/wine.js';

const PROGRAM = 'C:\\npm\\node_modules\\@wn-sync\\wn\\bin\\wn.js';
/** The batch file that npm wrote for `wn`. */
const NPM_SHIM = 'C:\\npm\\original.cmd';
/** Each of these means something to cmd.exe, or to the rules by which a program splits its line. */
const TEXTS = ['a b', '', 'a&b|c>d', '!OS!', '^', 'x" & "y', 'a b\\', 'Grüße'];
const NOT_FOR_CMD = ['%OS%', '100%', 'one\ntwo'];

class User {
  constructor(readonly machine: WineMachine) {}

  read(path: string): string {
    return fs.readFileSync(this.machine.unixPath(path), 'utf8').replaceAll('\r\n', '\n');
  }

  /** Types lines into cmd.exe, and returns what the last one prints. Each must succeed. */
  async type(options: WineOptions, ...lines: readonly string[]): Promise<string> {
    let printed = '';
    for (const line of lines) {
      const { exit, output } = await this.machine.type(line, options);
      assert.equal(exit, 0, `${line}\n${output}`);
      printed = output;
    }
    return printed;
  }

  /** Runs `wn` without a shell, so that it gets exactly these words. It must succeed. */
  async wn(options: WineOptions, ...words: readonly string[]): Promise<string> {
    const { exit, output } = await this.machine.run(['node', PROGRAM, ...words], options);
    assert.equal(exit, 0, `wn ${words.join(' ')}\n${output}`);
    return output;
  }

  /** Makes a workspace with the committed file `a.md`. */
  async workspace(name: string): Promise<{ readonly cwd: string }> {
    const here = { cwd: `C:\\My Notes\\${name}` };
    this.machine.write(`${here.cwd}\\a.md`, 'One.\r\n');
    await this.type(here, 'wn init', 'wn commit -m import');
    return here;
  }

  async untilExists(path: string): Promise<void> {
    for (let tries = 0; !fs.existsSync(this.machine.unixPath(path)); tries++) {
      assert.ok(tries < 300, `${path} didn't appear`);
      await sleep(100);
    }
  }
}

async function install(user: User): Promise<void> {
  const here = { cwd: CHECKOUT };
  const file = (await user.type(here, 'npm pack')).trim().split('\n').at(-1) ?? '';
  user.machine.downloadDependencies(`${CHECKOUT}\\${file}`);
  await user.type(here, `npm install -g ./${file}`);
  // Wine's cmd.exe ends the line at this trick, by which npm avoids a question after Ctrl-C.
  const shim = user.read('C:\\npm\\wn.cmd').replace(/^endLocal & goto .*? & (?=")/m, '');
  fs.copyFileSync(user.machine.unixPath('C:\\npm\\wn.cmd'), user.machine.unixPath(NPM_SHIM));
  user.machine.write('C:\\npm\\wn.cmd', shim.replaceAll('\n', '\r\n'));
  assert.match(await user.type({}, 'wn --version'), /\d+\.\d+\.\d+/);
}

const FIRST_SESSION = [
  'mkdir notes && cd notes',
  'echo # Party> party.md',
  'wn init && wn commit -m import && wn clone . ../laptop',
  'echo - Ann brings cake>> party.md && wn commit -m cake',
  'cd ../laptop',
  'echo - Ben brings lamps>> party.md && wn sync -m lamps',
  'type party.md',
];

async function firstSession(user: User): Promise<void> {
  let [cwd, printed] = ['C:', ''];
  for (const line of FIRST_SESSION.flatMap((lines) => lines.split(' && '))) {
    if (line.startsWith('cd ')) cwd += `\\${line.slice('cd '.length).replaceAll('/', '\\')}`;
    else printed = await user.type({ cwd }, line);
    assert.doesNotMatch(printed, /warning|access rights/, line);
  }
  const merged = ['# Party', '- Ann brings cake', '- Ben brings lamps'];
  assert.deepEqual(printed.trimEnd().split('\n').sort(), merged);
  await user.type({ cwd }, 'wn undo', 'wn reindex', 'wn gc', 'wn fsck');
}

async function storage(user: User): Promise<void> {
  const desk = await user.workspace('desk');
  await user.type(desk, 'mkdir %USERPROFILE%\\Dropbox', 'wn remote add box file:~/Dropbox/notes');
  assert.match(await user.type(desk, 'wn remote list'), /file:~\/Dropbox\/notes/);
  await user.type(desk, 'wn sync', 'wn invite > ..\\ticket', 'wn sync');
  const env = { WN_HOME: 'C:\\lap-home' };
  await user.type({ cwd: 'C:\\My Notes', env }, 'wn join ticket lap');
  await user.type({ cwd: 'C:\\My Notes\\lap', env }, 'echo Two.>> a.md', 'wn sync -m two');
  assert.equal(await user.type(desk, 'wn sync', 'type a.md'), 'One.\nTwo.\n');
}

async function jobs(user: User): Promise<void> {
  const here = await user.workspace('jobs');
  const output = async (name: string, ...words: readonly string[]): Promise<string> => {
    await user.wn(here, 'job', 'submit', '--name', name, ...words);
    assert.match(await user.wn(here, 'worker', '--once'), /succeeded/);
    return user.wn(here, 'job', 'logs', name);
  };
  assert.match(await output('npm', '--', 'npm', '--version'), /^\d+\.\d+\.\d+$/m);
  const texts = [...TEXTS, ...NOT_FOR_CMD];
  assert.equal(await output('echo', '--', 'echo', ...texts), `${texts.join(' ')}\n`);
  user.machine.write(`${here.cwd}\\s.js`, "export default (job) => job.run('type .\\\\a.md');");
  assert.match(await output('script', 's.js'), /^One\.$/m);
}

/** Puts a script on the PATH twice: as npm would, and behind the plain batch file `NAME-batch`. */
function installCommand(user: User, name: string, script: string): void {
  const { machine } = user;
  machine.write(`C:\\npm\\${name}.js`, script);
  machine.write(
    `C:\\npm\\${name}.cmd`,
    user.read(NPM_SHIM).replace(/node_modules.*wn(?=\.js)/, name),
  );
  machine.write(`C:\\npm\\${name}-batch.cmd`, `@node "%~dp0${name}.js" %*\r\n`);
}

async function claims(user: User): Promise<void> {
  const here = await user.workspace('claims');
  installCommand(user, 'words', 'console.log(JSON.stringify(process.argv.slice(2)))');
  // Members can write here, so this file must not run in place of the one on the PATH.
  user.machine.write(`${here.cwd}\\words.cmd`, '@echo []\r\n');
  const claim = ['claim', 'a.md', '-q', '--'];
  const all = [...TEXTS, ...NOT_FOR_CMD];
  assert.deepEqual(JSON.parse(await user.wn(here, ...claim, 'words', ...all)), all);
  assert.deepEqual(JSON.parse(await user.wn(here, ...claim, 'words-batch', ...TEXTS)), TEXTS);
  for (const text of NOT_FOR_CMD) {
    const { output } = await user.machine.run(
      ['node', PROGRAM, ...claim, 'words-batch', text],
      here,
    );
    assert.match(output, /can’t pass on/);
  }
}

async function ssh(user: User): Promise<void> {
  const here = await user.workspace('server');
  // In place of a login, this starts the server on the same machine.
  const serve = JSON.stringify([PROGRAM, 'serve', '--stdio', here.cwd]);
  const script = `require('child_process').spawn(process.execPath, ${serve}, { stdio: 'inherit' })`;
  user.machine.write('C:\\tools\\login.js', script);
  const env = { WN_SSH_COMMAND: `"${NODE_FOLDER}\\node.exe" C:\\tools\\login.js` };
  await user.type({ cwd: 'C:\\My Notes', env }, 'wn clone desk:notes client');
  assert.equal(user.read('C:\\My Notes\\client\\a.md'), 'One.\n');
}

async function otherDrive(user: User): Promise<void> {
  const here = await user.workspace('drives');
  await user.type(here, 'wn backup E:\\notes.backup', 'wn clone . E:\\notes');
  assert.match((await user.machine.type('wn log E:\\a.md', here)).output, /outside the workspace/);
}

/** Windows can't replace or remove a file that another process has open. */
async function besideWorker(user: User): Promise<void> {
  const here = await user.workspace('busy');
  installCommand(
    user,
    'work',
    "fs=require('fs'); setInterval(() => fs.writeFileSync('../beat', ''), 100)",
  );
  await user.type(here, 'wn job submit --name long -- work');
  const worker = user.wn(here, 'worker', '--once');
  await user.untilExists('C:\\My Notes\\beat');
  await user.type(here, 'echo Two.>> a.md', 'wn commit -m two', 'wn gc');
  await user.type(here, 'wn reindex');
  await user.type(here, 'wn job cancel long');
  assert.match(await worker, /cancelled/);
  fs.rmSync(user.machine.unixPath('C:\\My Notes\\beat'));
  await sleep(500);
  assert.ok(!fs.existsSync(user.machine.unixPath('C:\\My Notes\\beat')), 'the command still runs');
}

const USES = { firstSession, storage, jobs, claims, ssh, otherDrive, besideWorker };

async function onNewMachine<T>(use: (user: User) => Promise<T>): Promise<T> {
  const machine = new WineMachine();
  try {
    await machine.setUp();
    return await use(new User(machine));
  } finally {
    machine.close();
  }
}

export function runUnderWine(): Promise<string> {
  return onNewMachine(async (user) => {
    await install(user);
    const failures: string[] = [];
    for (const [name, use] of Object.entries(USES))
      await use(user).catch((error: Error) => failures.push(`${name}: ${error.message}`));
    assert.ok(failures.length === 0, failures.join('\n'));
    return `passed: install, ${Object.keys(USES).join(', ')}`;
  });
}
