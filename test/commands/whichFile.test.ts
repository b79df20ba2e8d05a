/** Which file is which after changes on disk, shown by where another device's concurrent edit ends up. */
import assert from 'node:assert/strict';
import { Machine, workspaceOfTwo, type Json } from './machine.js';

const bill = (client: string, work: string): string =>
  `---\nclient: ${client}\nstatus: open\n---\n${work}\n`;
const sprint = (number: number, goal: string): string =>
  `# Sprint ${number}\n\nGoal: ${goal}.\n\n## Tasks\n\n- [ ] backup tested\n- [ ] release signed off\n`;
const database = (host: string): string => `host: ${host}\nport: 5432\ndrop_on_start: false\n`;

const FILES = {
  'bills/1.md': bill('Acme', 'Roof repair, 900.'),
  'bills/2.md': bill('Birch', 'New windows, 4000.'),
  'blue/db.yaml': database('scratch-db'),
  'blue/LICENSE': 'All rights reserved.\n',
  'green/db.yaml': database('live-db'),
  'green/LICENSE': 'All rights reserved.\n',
  'internal/minutes.md': 'Minutes of the board meeting.\n',
  'internal/plans.md': 'Plans for the next year.\n',
  'internal/terms.md': 'Our terms of trade.\n',
  'queue.txt': 'pay the landlord\npay the grocer\n',
  'sprint.md': sprint(7, 'ship the search'),
};
type Path = keyof typeof FILES;

const EDIT = 'note: from the laptop\n';

function swap(desk: Machine, one: string, other: string): void {
  desk.rename(one, 'aside');
  desk.rename(other, one);
  desk.rename('aside', other);
}

/** The desk makes its change while the laptop adds a line to `edited`. Returns where that line is. */
async function concurrently(change: (desk: Machine) => unknown, edited: string) {
  const { desk, lap, dispose } = await workspaceOfTwo(FILES);
  try {
    await change(desk);
    await desk.ok('commit', '-m', 'change');
    lap.write(edited, (FILES[edited as Path] ?? '') + EDIT);
    await lap.ok('sync', '-m', 'edit');
    const contents = (machine: Machine) =>
      machine.files().map((path) => [path, machine.read(path)]);
    assert.deepEqual(contents(lap), contents(desk));
    const { items } = await lap.ok('conflicts');
    return {
      at: lap.files().filter((path) => lap.read(path).includes(EDIT)),
      conflicts: items.map(({ kind, path }: Record<string, string>) => `${kind} ${path}`),
    };
  } finally {
    dispose();
  }
}

describe('a concurrent edit', () => {
  const follows: Record<string, readonly [string, string, (desk: Machine) => unknown]> = {
    'a swap': [
      'blue/db.yaml',
      'green/db.yaml',
      (desk) => swap(desk, 'blue/db.yaml', 'green/db.yaml'),
    ],
    'a swap that Git writes as new files': [
      'bills/1.md',
      'sprint.md',
      (desk) => {
        desk.replace('bills/1.md', FILES['sprint.md']);
        desk.replace('sprint.md', FILES['bills/1.md']);
      },
    ],
    'a renumbering': [
      'bills/2.md',
      'bills/3.md',
      (desk) => {
        desk.rename('bills/2.md', 'bills/3.md');
        desk.rename('bills/1.md', 'bills/2.md');
      },
    ],
    'a renumbering that Git writes as new files': [
      'bills/1.md',
      'bills/2.md',
      (desk) => {
        desk.write('bills/3.md', FILES['bills/2.md']);
        desk.replace('bills/2.md', FILES['bills/1.md']);
        desk.remove('bills/1.md');
      },
    ],
    'a rename after which the name is used again': [
      'sprint.md',
      'sprint-7.md',
      (desk) => {
        desk.rename('sprint.md', 'sprint-7.md');
        desk.write('sprint.md', sprint(8, 'rewrite the billing'));
      },
    ],
    'a swap of two folders': [
      'blue/new.yaml',
      'green/new.yaml',
      (desk) => swap(desk, 'blue', 'green'),
    ],
    'an equal file in a swap of two folders': [
      'blue/LICENSE',
      'green/LICENSE',
      (desk) => swap(desk, 'blue', 'green'),
    ],
    'a folder whose name is used again': [
      'bills/3.md',
      'paid/3.md',
      (desk) => {
        desk.rename('bills', 'paid');
        desk.write('bills/1.md', bill('Cedar', 'A new door, 700.'));
      },
    ],
    'a folder of which most files went along': [
      'internal/salaries.md',
      'board/salaries.md',
      (desk) => {
        for (const name of ['minutes.md', 'plans.md'])
          desk.rename(`internal/${name}`, `board/${name}`);
        desk.remove('internal');
      },
    ],
  };
  for (const [name, [edited, expected, change]] of Object.entries(follows)) {
    it(`follows ${name}`, async () => {
      assert.deepEqual(await concurrently(change, edited), { at: [expected], conflicts: [] });
    });
  }

  const edited = FILES['sprint.md'].replace('search', 'new search');
  const stays: Record<string, readonly [string, (desk: Machine) => unknown]> = {
    'a save by renaming': ['sprint.md', (desk) => desk.replace('sprint.md', edited)],
    'a save that keeps numbered backups': [
      'sprint.md',
      async (desk) => {
        desk.rename('sprint.md', 'sprint.md.1');
        desk.write('sprint.md', edited);
        await desk.ok('commit');
        desk.rename('sprint.md.1', 'sprint.md.2');
        desk.rename('sprint.md', 'sprint.md.1');
        desk.write('sprint.md', edited.replace('new', 'fast'));
      },
    ],
    'a save through a temporary file that was committed': [
      'sprint.md',
      async (desk) => {
        desk.write('sprint.md.new', edited);
        await desk.ok('commit');
        desk.rename('sprint.md.new', 'sprint.md');
      },
    ],
    'a copy and an edit of the original': [
      'sprint.md',
      (desk) => {
        desk.write('copy.md', FILES['sprint.md']);
        desk.replace('sprint.md', edited);
      },
    ],
    'the emptying of a folder into another': [
      'bills/3.md',
      (desk) => {
        for (const name of ['1.md', '2.md']) desk.rename(`bills/${name}`, `paid/${name}`);
      },
    ],
  };
  for (const [name, [path, change]] of Object.entries(stays)) {
    it(`stays at its path after ${name}`, async () => {
      assert.deepEqual(await concurrently(change, path), { at: [path], conflicts: [] });
    });
  }

  for (const how of ['write', 'replace'] as const) {
    it(`stays at its path, and is listed, if similar files get each other’s bytes by ${how}`, async () => {
      const failOver = (desk: Machine): void => {
        desk[how]('blue/db.yaml', FILES['green/db.yaml']);
        desk[how]('green/db.yaml', FILES['blue/db.yaml']);
      };
      assert.deepEqual(await concurrently(failOver, 'blue/db.yaml'), {
        at: ['blue/db.yaml'],
        conflicts: ['replace blue/db.yaml'],
      });
    });
  }

  it('stays in a folder of which only one file moved on', async () => {
    const change = (desk: Machine): void => {
      desk.rename('internal/terms.md', 'public/terms.md');
      desk.remove('internal');
    };
    assert.deepEqual(await concurrently(change, 'internal/salaries.md'), {
      at: ['internal/salaries.md'],
      conflicts: ['delete internal'],
    });
  });

  it('keeps a file that another was moved over, and lists that', async () => {
    const change = (desk: Machine): void => desk.rename('green/db.yaml', 'blue/db.yaml');
    assert.deepEqual(await concurrently(change, 'blue/db.yaml'), {
      at: ['blue/db.yaml'],
      conflicts: ['delete blue/db.yaml', 'name blue/db.yaml'],
    });
  });
});

describe('an edit of a document that another device replaces', () => {
  const MONDAY = '---\ncook: ann\n---\n# Monday\n\nPea soup with ham.\n\nRoast pork.\n';
  const TUESDAY = '---\ncook: ann\n---\n# Tuesday\n\nWalnut salad.\n\nPeanut curry.\n';
  const withEdit = (text: string): string => text.replace('ann', 'ann\nnuts: none');
  type Devices = { readonly desk: Machine; readonly lap: Machine };
  const orders: Record<string, (devices: Devices) => Promise<unknown>> = {
    'both are committed': ({ desk, lap }) => desk.ok('commit').then(() => lap.ok('commit')),
    'the edit arrives first': async ({ desk, lap }) => {
      await lap.run('sync', '-m', 'edit');
      assert.equal(desk.read('menu.md'), TUESDAY);
      await desk.ok('commit');
    },
    'the replacement arrives first': async ({ desk, lap }) => {
      await desk.ok('commit');
      await lap.run('sync');
      assert.equal(lap.read('menu.md'), withEdit(MONDAY));
      await lap.ok('commit');
    },
  };
  for (const [name, commit] of Object.entries(orders)) {
    for (const [answer, expected] of [
      ['kept', withEdit(TUESDAY)],
      ['mine', TUESDAY],
    ] as const) {
      it(`is listed if ${name}, until --resolve ${answer}`, async () => {
        const { desk, lap, dispose } = await workspaceOfTwo({ 'menu.md': MONDAY });
        const state = (machine: Machine): Promise<unknown> =>
          machine
            .ok('conflicts')
            .then(({ items }) => [machine.read('menu.md'), items.map(({ kind }: Json) => kind)]);
        try {
          desk.write('menu.md', TUESDAY);
          lap.write('menu.md', withEdit(MONDAY));
          await commit({ desk, lap });
          await lap.ok('sync');
          for (const each of [desk, lap])
            assert.deepEqual(await state(each), [withEdit(TUESDAY), ['replace']]);
          assert.match(await desk.text('conflicts'), /edited by lap/);
          await desk.ok('conflicts', 'menu.md', '--resolve', answer);
          await lap.ok('sync');
          for (const each of [desk, lap]) assert.deepEqual(await state(each), [expected, []]);
        } finally {
          dispose();
        }
      });
    }
  }

  it('is listed if a similar file was copied over it', async () => {
    const change = (desk: Machine): void => desk.write('blue/db.yaml', FILES['green/db.yaml']);
    assert.deepEqual(await concurrently(change, 'blue/db.yaml'), {
      at: ['blue/db.yaml'],
      conflicts: ['replace blue/db.yaml'],
    });
  });

  it('waits for the commit of a swap, and then follows its document', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo(FILES);
    try {
      swap(desk, 'blue/db.yaml', 'green/db.yaml');
      lap.write('blue/db.yaml', FILES['blue/db.yaml'] + EDIT);
      await lap.run('sync', '-m', 'edit');
      assert.equal(desk.read('blue/db.yaml'), FILES['green/db.yaml']);
      await desk.ok('commit');
      await lap.ok('sync');
      for (const each of [desk, lap]) {
        assert.equal(each.read('green/db.yaml'), FILES['blue/db.yaml'] + EDIT);
        assert.equal(each.read('blue/db.yaml'), FILES['green/db.yaml']);
      }
    } finally {
      dispose();
    }
  });
});

describe('a rename on disk', () => {
  it('records the ops of wn mv, also for what two devices made under one name', async () => {
    const recorded = [];
    for (const isOnDisk of [true, false]) {
      const { desk, lap, dispose } = await workspaceOfTwo({ 'start.md': 'start\n' });
      try {
        for (const machine of [desk, lap]) {
          machine.write(`receipts/${machine.name}.md`, `Paid by ${machine.name}\n`);
          machine.write('scan.txt', 'The signed lease\n');
          await machine.ok('commit');
        }
        await lap.ok('sync');
        const ops = [];
        for (const [from, to] of [
          ['receipts', 'taxes'],
          ['scan.txt', 'lease.txt'],
        ] as const) {
          if (isOnDisk) lap.rename(from, to);
          ops.push((await (isOnDisk ? lap.ok('commit') : lap.ok('mv', from, to))).ops);
        }
        await lap.ok('sync');
        recorded.push({ ops, files: desk.files() });
      } finally {
        dispose();
      }
    }
    const expected = {
      ops: [2, 2],
      files: ['lease.txt', 'start.md', 'taxes/desk.md', 'taxes/lap.md'],
    };
    assert.deepEqual(recorded, [expected, expected]);
  });

  it('is recognised for each of 300 files that got a new name and a changed line', async () => {
    const numbers = [...Array(300).keys()];
    const text = (n: number, base: string): string =>
      `import '${base}';\n${[1, 2, 3, 4].map((line) => `const value${line} = ${n};\n`).join('')}`;
    const { desk, dispose } = await workspaceOfTwo(
      Object.fromEntries(numbers.map((n) => [`old${n}.js`, text(n, 'a.js')])),
    );
    try {
      for (const n of numbers) desk.write(`new${n}.ts`, text(n, 'a.ts'));
      for (const n of numbers) desk.remove(`old${n}.js`);
      const { changes } = await desk.ok('status');
      assert.deepEqual(
        changes.map(({ from, path }: Record<string, string>) => `${from} ${path}`).sort(),
        numbers.map((n) => `old${n}.js new${n}.ts`).sort(),
      );
    } finally {
      dispose();
    }
  });

  it('to a place that is left out keeps the next file of the old name back, and says so', async () => {
    const { desk, dispose } = await workspaceOfTwo({ 'now/sprint.md': FILES['sprint.md'] });
    try {
      const [ticket, guest] = [`${desk.root}/narrow`, new Machine(desk.root, 'guest')];
      await desk.ok('invite', '--path', 'now', '--via', desk.folder, '--out', ticket);
      await guest.ok('join', ticket, guest.folder);
      guest.rename('now/sprint.md', 'past.md');
      guest.write('now/sprint.md', sprint(8, 'rewrite the billing'));
      guest.write('now/other.md', 'Something else.\n');
      const { exit, result } = await guest.run('commit');
      const refused = result.refused.map(({ path }: { path: string }) => path);
      assert.deepEqual([exit, refused.sort()], [3, ['now/sprint.md', 'past.md']]);
      await guest.ok('sync');
      assert.equal(desk.read('now/sprint.md'), FILES['sprint.md']);
    } finally {
      dispose();
    }
  });
});
