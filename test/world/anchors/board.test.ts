/** Phones at the boards of anchors. Only their HTTP is real, on loopback; the time is virtual. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Json } from '../../commands/machine.js';
import { Browser, type Answer, type Upload } from '../../support/browser.js';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';

const SCHEMA = `types:
  task:
    match: "*/*.md"
    fields: { status: { values: [todo, doing, done], strong: true } }
`;
const TASK = '---\nstatus: todo\n---\nA task.\n';
const [CAKE, TEA, OTHER] = ['tasks/cake.md', 'tasks/tea.md', 'other/plan.md'];
const STRONG = ['--act', 'write,strong'];
const PHOTO = createHash('shake256', { outputLength: 400_000 }).update('photo').digest();

/** Lets time pass in small steps, so that little of it passes while bytes are in the kernel. */
async function during<T>(world: SimWorld, request: Promise<T>): Promise<T> {
  let isDone = false;
  const end = (): boolean => (isDone = true);
  void request.then(end, end);
  while (!isDone) await world.advance(5);
  return request;
}

class Phone {
  private constructor(
    private readonly world: SimWorld,
    private readonly browser: Browser,
  ) {}

  static async signIn(by: SimMachine, { board }: Anchor, ...flags: string[]): Promise<Phone> {
    const { address } = await printed(by, 'board', '--at', board, '--phone', ...flags);
    const phone = new Phone(by.world, await during(by.world, Browser.signedIn(address)));
    await phone.ok('GET', 'workspace');
    return phone;
  }

  ask(method: string, path: string, body?: object): Promise<Answer> {
    return during(this.world, this.browser.ask(method, `api/${path}`, body));
  }

  async ok(method: string, path: string, body?: object): Promise<Json> {
    const { status, text } = await this.ask(method, path, body);
    assert.equal(status, 200, text);
    return JSON.parse(text);
  }

  async card(path: string): Promise<Json> {
    const { columns } = await this.ok('GET', 'cards');
    const cards = columns.flatMap((column: Json) => column.cards);
    return this.ok('GET', `cards/${cards.find((card: Json) => card.path === path).id}`);
  }

  async press(action: 'claim' | 'release', path: string): Promise<Answer> {
    return this.ask('POST', `cards/${(await this.card(path)).id}/${action}`, {});
  }

  async move(path: string, status: string): Promise<Answer> {
    const { id, version } = await this.card(path);
    return this.ask('POST', `cards/${id}`, { version, set: { status } });
  }

  async upload(path: string, upload: Upload): Promise<Answer> {
    return during(this.world, this.browser.upload((await this.card(path)).id, upload));
  }
}

async function printed(machine: SimMachine, ...argv: string[]): Promise<Json> {
  const { text, failure } = await machine.run(...argv, '--json');
  assert.ifError(failure);
  return JSON.parse(text.split('\n')[0] ?? '');
}

type Anchor = Awaited<ReturnType<SimMachine['serve']>> & { readonly board: string };

async function startAnchor(machine: SimMachine): Promise<Anchor> {
  const flags = ['--root', join(machine.folder, 'root'), '--listen', `${machine.name}:5000`];
  return (await machine.serve('anchor', ...flags, '--board', '127.0.0.1:0')) as Anchor;
}

/** Also stops the anchors, whose ports are real. */
function withAnchors(
  count: number,
  test: (ann: SimMachine, anchors: Anchor[]) => Promise<void>,
): Promise<void> {
  return inWorld(async (world) => {
    const ann = world.machine('ann');
    for (const path of [CAKE, TEA, OTHER]) ann.write(path, TASK);
    ann.write('wn.yaml', SCHEMA);
    ann.write('.wnignore', '*.zip\n');
    await ann.ok('init', '--no-recovery-key');
    await ann.ok('commit', '-m', 'import');
    const anchors: Anchor[] = [];
    try {
      for (let number = 1; number <= count; number++) {
        anchors.push(await startAnchor(world.machine(`a${number}`)));
        await ann.ok('anchors', 'add', anchors.at(-1)!.address);
      }
      await world.advance(2_000);
      await test(ann, anchors);
    } finally {
      for (const { command } of anchors)
        if (command.isRunning) await during(world, (command.interrupt(), stopped(command)));
    }
  });
}

async function stopped(command: Anchor['command']): Promise<void> {
  while (command.isRunning) await new Promise(setImmediate);
}

function assertAnswer({ status, text }: Answer, expected: number, pattern = /./): void {
  assert.equal(status, expected, text);
  assert.match(text, pattern);
}

describe('a phone at an anchor’s board', () => {
  it('claims and moves cards at any of three anchors, while a majority answers', () =>
    withAnchors(3, async (ann, anchors) => {
      const phones: Phone[] = [];
      for (const anchor of anchors) phones.push(await Phone.signIn(ann, anchor, ...STRONG));
      for (const phone of phones) {
        assertAnswer(await phone.press('claim', CAKE), 200, /"yours":true/);
        assert.equal((await ann.run('claim', CAKE)).failure?.code, 'conflict');
        assertAnswer(await phone.press('release', CAKE), 200, /"claim":null/);
      }

      const { id, version } = await phones[0]!.card(TEA);
      const race = async (path: string, body: object): Promise<number[]> => {
        const asked = phones.map(({ browser }: Json) => browser.ask('POST', `api/${path}`, body));
        const answers: Answer[] = await during(ann.world, Promise.all(asked));
        return answers.map(({ status }) => status).sort();
      };
      assert.deepEqual(await race(`cards/${id}/claim`, {}), [200, 409, 409]);
      const move = { version, set: { status: 'doing' } };
      assert.deepEqual(await race(`cards/${id}`, move), [200, 409, 409]);

      // Every iPhone calls its photo the same, and neither anchor knows of the other's.
      const { network } = ann.world;
      for (const other of ['a2', 'a3']) network.cut('a1', other);
      for (const [at, phone] of phones.slice(0, 2).entries()) {
        const upload = { name: 'image.jpg', key: `key ${at}`, bytes: PHOTO.subarray(at) };
        assertAnswer(await phone.upload(CAKE, upload), 200);
      }
      await ann.world.advance(3_000);
      const startMs = ann.clock.monotonicMs();
      assertAnswer(
        await phones[0]!.move(CAKE, 'done'),
        503,
        /too few anchors.*nothing was changed/,
      );
      assert.ok(ann.clock.monotonicMs() - startMs < 4_000);
      assertAnswer(await phones[1]!.press('claim', CAKE), 200);

      network.heal();
      await ann.world.advance(10_000);
      await ann.ok('sync');
      assert.match(ann.read(CAKE), /status: todo/);
      const links = [...ann.read(CAKE).matchAll(/^!\[image\.jpg\]\((.*)\)$/gm)];
      const sizes = links.map(([, link]) => readFileSync(join(ann.folder, 'tasks', link!)).length);
      assert.deepEqual(sizes.sort(), [PHOTO.length - 1, PHOTO.length]);
      assert.deepEqual((await ann.ok('conflicts')).items, []);
    }));

  it('has only its own right, and none after that has ended', () =>
    withAnchors(1, async (ann, [anchor]) => {
      const writer = await Phone.signIn(ann, anchor!);
      const reader = await Phone.signIn(ann, anchor!, '--act', 'read');
      const limited = await Phone.signIn(ann, anchor!, ...STRONG, '--path', 'tasks', '--for', '1m');
      const photo = { name: 'image.jpg', key: 'key', bytes: PHOTO };
      assertAnswer(await writer.press('claim', CAKE), 403, /--act write,strong/);
      assertAnswer(await writer.move(CAKE, 'done'), 403, /--act write,strong/);
      assertAnswer(await reader.upload(CAKE, photo), 403);
      assertAnswer(await limited.press('claim', OTHER), 403);
      assertAnswer(await limited.move(OTHER, 'done'), 403);
      assertAnswer(await limited.upload(OTHER, photo), 403);
      assertAnswer(await limited.upload(CAKE, { ...photo, name: 'a.zip' }), 403, /ignore rules/);
      assertAnswer(await limited.upload(CAKE, photo), 200);

      await ann.ok('claim', TEA);
      await ann.world.advance(500);
      assertAnswer(await limited.press('release', TEA), 409);
      assertAnswer(await limited.press('claim', TEA), 409, /ann.*take another task/);
      const { id } = await limited.card(CAKE);
      await ann.world.advance(60_000);
      assertAnswer(await limited.ask('POST', `cards/${id}/claim`, {}), 401);

      const revoked = await Phone.signIn(ann, anchor!, ...STRONG);
      const { you } = await revoked.ok('GET', 'workspace');
      await ann.ok('device', 'revoke', you.device);
      await ann.ok('sync');
      assertAnswer(await revoked.ask('POST', `cards/${id}/claim`, {}), 401);
      assert.match(ann.read(OTHER), /status: todo/);
    }));

  it('repeats requests without a second effect, and loses a claim while it sleeps', () =>
    withAnchors(1, async (ann, [anchor]) => {
      const phone = await Phone.signIn(ann, anchor!, ...STRONG);
      const { id, version } = await phone.card(CAKE);
      const first = await phone.ok('POST', `cards/${id}/claim`, {});
      await ann.world.advance(5_000);
      const renewed = await phone.ok('POST', `cards/${id}/claim`, {});
      assert.ok(renewed.claim.until > first.claim.until);
      const move = { version, set: { status: 'done' }, once: 'key' };
      for (const _ of [1, 2]) await phone.ok('POST', `cards/${id}`, move);
      for (const _ of [1, 2]) await phone.ok('POST', `cards/${id}/release`, {});
      await ann.ok('sync');
      const { items } = await ann.ok('log', CAKE);
      assert.equal(items.filter(({ level }: Json) => level === 'strong').length, 1);
      await ann.ok('set', CAKE, 'status=todo', '--strong');
      await ann.world.advance(500);
      assert.equal((await phone.ok('POST', `cards/${id}`, move)).fields.status, 'todo');

      await phone.ok('POST', `cards/${id}/claim`, {});
      await ann.world.advance(3_602_000);
      assert.equal((await phone.card(CAKE)).claim, null);
      await ann.ok('claim', CAKE);
      await ann.world.advance(500);
      assertAnswer(await phone.press('release', CAKE), 409, /claim it again once it is free/);
      await ann.ok('release', CAKE);
      assertAnswer(await phone.press('claim', CAKE), 200, /"yours":true/);
    }));

  it('asks the voters through an anchor without a vote, and says so if there are none', () =>
    withAnchors(0, async (ann, anchors) => {
      const guest = ann.world.machine('guest');
      anchors.push(await startAnchor(guest));
      const ticket = join(ann.world.root, 'ticket');
      await ann.ok('invite', '--act', 'read', '--via', '/nowhere', '--out', ticket);
      const allowed = await guest.ok('anchor', 'allow', ticket, '--root', 'root');
      await ann.ok('remote', 'add', 'guest', allowed.address);
      await ann.ok('push', 'guest');
      const phone = await Phone.signIn(ann, anchors[0]!, ...STRONG);
      assertAnswer(await phone.press('claim', CAKE), 503, /this anchor doesn’t vote/);

      anchors.push(await startAnchor(ann.world.machine('voter')));
      await ann.ok('anchors', 'add', anchors[1]!.address);
      await ann.ok('push', 'guest');
      assertAnswer(await phone.press('claim', CAKE), 200, /"yours":true/);
      assertAnswer(await phone.move(CAKE, 'doing'), 200, /"status":"doing"/);
      assert.equal((await ann.run('claim', CAKE)).failure?.code, 'conflict');
    }));

  it('works in the name of the member who signed it in, until that member leaves', () =>
    withAnchors(1, async (ann, [anchor]) => {
      await ann.ok('member', 'init', '--yes');
      const [ben, invitation] = [ann.world.machine('ben'), join(ann.world.root, 'invitation')];
      await ann.ok('member', 'add', 'ben', '--out', invitation);
      await ben.ok('join', invitation, '.');
      assert.match(
        (await ben.run('board', '--at', anchor!.board)).failure?.hint ?? '',
        /--as-member/,
      );
      assert.equal((await ann.run('board', '--at', anchor!.board, '--as-member')).exit, 2);
      const phone = await Phone.signIn(ben, anchor!, '--as-member');
      const anns = await Phone.signIn(ann, anchor!, '--path', 'tasks');
      assert.equal((await anns.ok('GET', 'workspace')).you.name, 'ann (browser-2)');
      const { claim } = JSON.parse((await phone.press('claim', CAKE)).text);
      assert.equal(claim.by.name, 'ben (browser)');
      assertAnswer(await phone.move(CAKE, 'doing'), 200);
      assertAnswer(await phone.upload(CAKE, { name: 'a.jpg', key: 'key', bytes: PHOTO }), 200);
      await ann.ok('sync');
      assert.match((await ann.run('blame', CAKE)).text, /ben \(browser\).*a\.jpg/);
      assert.equal((await ann.ok('log', CAKE, '--author', 'ben')).items.length, 2);

      await ann.ok('member', 'remove', 'ben');
      await ann.world.advance(1_000);
      assertAnswer(await phone.ask('GET', 'cards'), 401);
      assertAnswer(await anns.ask('GET', 'cards'), 200);
    }));

  for (const role of ['admin', 'owner'])
    it(`is signed out when its member becomes an ${role}, because the anchor has its key`, () =>
      withAnchors(1, async (ann, [anchor]) => {
        await ann.ok('member', 'init', '--yes');
        const [ben, cy] = ['ben', 'cy'].map((name) => ann.world.machine(name));
        for (const one of [ben!, cy!])
          await one.ok('join', (await ann.ok('member', 'add', one.name)).invitation, '.');
        await ann.ok('member', 'set', 'cy', '--role', 'owner');
        const phone = await Phone.signIn(ben!, anchor!, '--as-member');
        await ann.ok('member', 'set', 'ben', '--expires', '30d');
        assertAnswer(await phone.move(CAKE, 'doing'), 200);

        const { result, text } = await ann.run('member', 'set', 'ben', '--role', role);
        assert.match(text, /browser/);
        assert.equal(result.member.devices.length, 1);
        if (role === 'owner') await cy!.ok(...result.vote.command.split(' ').slice(1));
        await ann.world.advance(1_000);
        assertAnswer(await phone.ask('GET', 'cards'), 401);
        await ben!.ok('member', 'add', 'dan');
        assert.match(ben!.read(CAKE), /doing/);
      }));
});

describe('the board of a device', () => {
  it('sends the last change before it ends', () =>
    withAnchors(0, async (ann) => {
      const { world } = ann;
      const [ben, ticket] = [world.machine('ben'), join(world.root, 'ticket')];
      await ann.ok('invite', '--act', 'write', '--via', ann.folder, '--out', ticket);
      await ben.ok('join', ticket, '.');
      const { address, command } = await ben.serve('board');
      try {
        const browser = await during(world, Browser.signedIn(address));
        await during(world, browser.post('api/cards', { title: 'At last', folder: '' }));
      } finally {
        await during(world, (command.interrupt(), stopped(command)));
      }
      assert.match(ann.read('at-last.md'), /At last/);
    }));
});
