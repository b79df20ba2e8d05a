/**
 * The rules of the house that no compiler knows: which layer may import which, which
 * package belongs to which layer, what pure code may not touch, how long a file may be.
 * A failure names file and line.
 */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { builtinModules } from 'node:module';
import { dirname, join } from 'node:path';

const ROOT = join(import.meta.dirname, '..');
const LINES_MAX = 600;

type Layer = keyof typeof LAYERS;

const BELOW_APP = ['core', 'crdt', 'caps', 'repo', 'tree', 'sync', 'consensus', 'node'] as const;
const JOBS = ['jobs', 'jobs/model', 'jobs/engine'] as const;

/**
 * What a layer may import besides itself. A file belongs to the deepest folder that is named here.
 * Jobs and the board are built on `app`, which knows neither.
 */
const LAYERS = {
  core: [],
  crdt: ['core'],
  caps: ['core'],
  repo: ['core', 'crdt', 'caps'],
  tree: ['core', 'crdt', 'repo'],
  sync: ['core', 'caps', 'repo'],
  consensus: ['core', 'caps'],
  node: ['core'],
  app: BELOW_APP,
  'jobs/model': ['core', 'repo'],
  'jobs/engine': ['core'],
  'jobs/node': ['core', 'node'],
  jobs: [...BELOW_APP, 'app', ...JOBS, 'jobs/node'],
  library: [...BELOW_APP, 'app', ...JOBS],
  /** Runs in the board's server and in a browser. */
  'board/common': [],
  'board/cards': [...BELOW_APP, 'app', ...JOBS, 'board/common'],
  board: ['core', 'node', 'app', 'jobs', 'board/cards'],
  /** Runs in a browser. */
  'board/page': ['board/common'],
  mcp: ['core', 'app'],
  cli: [...BELOW_APP, 'app', 'jobs'],
  commands: [...BELOW_APP, 'app', ...JOBS, 'board', 'mcp', 'cli'],
  main: ['node', 'cli', 'commands'],
  /** Runs before the program is loaded. */
  client: ['core', 'node'],
  /** Runs before the rest is unpacked. */
  standalone: [],
} as const satisfies Record<string, readonly string[]>;

/** Layers of which another may use the types, but no code. */
const TYPES_ONLY: Partial<Record<Layer, readonly Layer[]>> = {
  node: ['crdt', 'caps', 'repo', 'tree', 'sync', 'consensus'],
  'jobs/node': ['jobs/engine'],
  'board/page': ['board'],
};

/** The page prints sizes and times as the command line does. These files need nothing of Node.js. */
const CORE_FOR_PAGE = /^core\/text\/(sizes|durations|localTime)\.[jt]s$/;

/** The files of `src/repo` that other layers may import. This list may only shrink. */
const REPO_INTERFACE = `
  arrivals author blobs/api bootId chunksForPeer config/api create damage/record draft
  earlierDeps fold/api forkRepair forks/movesFile futureGenesis history/api historyTables
  indexQueries introduction lock log/api moveBranch omittedFolders openIndex openReplica
  past/api pendingRights purge/api replica replicaState restamp rights/api runs
  spelling startingPoint/api strong/api strongSyncPort tags/api trustedCommands upkeep/api view`
  .trim()
  .split(/\s+/);

/** Which packages a layer, or one file of it, may import. */
const PACKAGES: Readonly<Record<string, readonly string[]>> = {
  'core/encoding/cborWriter.ts': ['cborg'],
  'core/model/cpace.ts': ['@noble/curves'],
  'core/model/crypto.ts': ['fast-sha256'],
  'core/model/sodium.ts': ['sodium-universal'],
  'core/text/width.ts': ['get-east-asian-width'],
  'crdt/': ['diamond-types-node'],
  'crdt/merge/data/readJson.ts': ['jsonc-parser'],
  'crdt/merge/data/readToml.ts': ['toml-eslint-parser'],
  'crdt/merge/data/readYaml.ts': ['yaml'],
  'jobs/engine/script/': ['quickjs-wasi'],
  'jobs/engine/module/': ['@bjorn3/browser_wasi_shim'],
  'tree/': ['yaml', 'ignore'],
  'sync/pairing/words.ts': ['@scure/bip39'],
  'node/dht/portMapping.ts': ['@achingbrain/nat-port-mapper'],
  'node/dht/': ['hyperdht', 'sodium-universal'],
  'node/net/metrics.ts': ['@prometheus-io/client'],
  'node/net/mdns.ts': ['bonjour-service'],
  'node/relay/webSocket.ts': ['ws'],
  'node/storage/git/gitObjects.ts': ['isomorphic-git'],
  'node/opensshKey.ts': ['bcrypt-pbkdf', 'ssh2'],
  'node/readGit.ts': ['isomorphic-git'],
  'node/': ['fs-native-extensions', 'ssh2'],
  'board/eventStreams.ts': ['ws'],
  'board/qrCode.ts': ['uqr'],
  'jobs/client/program.ts': ['es-module-lexer'],
  'app/': ['yaml', 'ignore', 'diamond-types-node'],
  'board/page/offline/serviceWorker.ts': ['workbox-core', 'workbox-precaching', 'workbox-routing'],
  'board/page/': ['preact', 'marked', 'anser', 'idb'],
  'mcp/': ['@modelcontextprotocol/server'],
  'cli/': ['@oclif/core', 'chalk'],
  'commands/': ['@oclif/core', 'chalk'],
};

/** Layers that reach time, chance and the network only through their context. */
const SIMULATED: readonly Layer[] = ['app', 'jobs', 'board/cards', 'commands'];

/** Layers that may touch the machine. */
const IMPURE: readonly Layer[] = [
  ...SIMULATED,
  'node',
  'jobs/node',
  'library',
  'mcp',
  'board',
  'cli',
  'main',
  'client',
  'standalone',
];

type Ban = readonly [what: string, pattern: RegExp];

const TIME_AND_CHANCE: readonly Ban[] = [
  ['Date.now', /\bDate\.now\b/],
  ['new Date()', /\bnew Date\b(?!\([^)])/],
  ['performance', /\bperformance\./],
  ['process.hrtime', /\bprocess\.(hrtime|uptime)\b/],
  ['Math.random', /\bMath\.random\b/],
  ['random bytes', /\b(randomBytes|randomFill\w*|randomInt|randomUUID|getRandomValues)\b/],
  ['timers', /\b(setTimeout|setInterval|setImmediate|AbortSignal\.timeout)\b/],
];

const BANS: readonly Ban[] = [
  ...TIME_AND_CHANCE,
  ['queueMicrotask', /\bqueueMicrotask\b/],
  ['process', /\bprocess\./],
  ['console', /\bconsole\./],
  ['import.meta', /\bimport\.meta\b/],
];

/** What `World` wraps. Simulated layers may import only the types. */
const REAL_WORLD = new RegExp(
  '^node:(net|tls|https?|http2|dgram|dns|timers)\\b|/node/(' +
    'world/\\w+|clock|rng|dht/(?!access|dhtErrors)\\w+|workDir/folderWatch|storage/openFileStorage|' +
    'net/(tcp|proxy|mdns|localSocket|statusServer|webClient)|relay/relay(Socket|Server)|ssh/ssh2Client' +
    ')\\.js$',
);

/** A timer that only resolves a promise. One whose cancel function is kept is a time limit. */
const HAND_MADE_SLEEP: readonly Ban[] = [
  ['use sleep of core/retry.ts', /(?<!= [\w.]*)\.after\(.*, (\(\) => )?resolve(\(\))?\)/],
  ['use sleep of core/retry.ts', /(?<!= )\bsetTimeout\((\(\) => )?resolve(\(\))?,/],
];

const KIND_OF_REMOTE = /\bkind [!=]== '(path|ssh|wn|dht|relay|mdns|storage)'|\bparseAddress\(/;
const KNOW_KINDS = ['app/remotes/endpoint.ts', 'app/remotes/connect/address.ts'];

const MARKS = /(\/\/|\*|#).*\b(TODO|FIXME|HACK|XXX)\b/;
const EXIT = /\bprocess\.(exit|reallyExit|abort)\s*\(/;

interface Source {
  /** Relative to src, with forward slashes. */
  readonly path: string;
  readonly layer: Layer;
  readonly lines: readonly string[];
  /** See `codeOf`. */
  readonly code: readonly string[];
  readonly imports: readonly Import[];
}

interface Import {
  readonly from: string;
  readonly typesOnly: boolean;
  readonly line: number;
}

function list(folder: string): string[] {
  if (!existsSync(join(ROOT, folder))) return [];
  return readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
    .map((path) => path.replaceAll('\\', '/'))
    .filter((path) => /\.(tsx?|js|mjs|cjs)$/.test(path) && !path.includes('node_modules/'))
    .sort();
}

function sources(): Source[] {
  return list('src').map((path) => {
    const layer = layerOf(path);
    assert.ok(layer in LAYERS, `src/${path}: no such layer`);
    const lines = read(`src/${path}`);
    return { path, layer: layer as Layer, lines, code: codeOf(lines), imports: importsIn(lines) };
  });
}

function layerOf(path: string): string {
  const [top = '', below = ''] = path.split('/');
  return `${top}/${below}` in LAYERS ? `${top}/${below}` : top;
}

function read(path: string): string[] {
  return readFileSync(join(ROOT, path), 'utf8').replace(/\n$/, '').split('\n');
}

/** Without comments and what stands in quotes, so that prose isn't taken for code. */
function codeOf(lines: readonly string[]): string[] {
  const blank = (text: string): string => text.replace(/[^\n]/g, ' ');
  return lines
    .join('\n')
    .replace(/\/\*[^]*?\*\/|(?<=^|\s)\/\/.*|'(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"/g, blank)
    .split('\n');
}

/** Static, dynamic and re-exporting imports, also those that span lines. */
function importsIn(lines: readonly string[]): Import[] {
  const text = lines.join('\n');
  const pattern =
    /^(?:import|export)\s+(type\s)?(?:[^'"();]*?\sfrom\s+)?'([^']+)'|(typeof\s+)?\bimport\('([^']+)'\)/gm;
  return [...text.matchAll(pattern)].map((match) => {
    const [whole, type, from, typeOf, dynamic] = match;
    const named = /\{([^}]*)\}/.exec(whole)?.[1];
    const allTypes =
      named !== undefined && named.split(',').every((name) => /^\s*(type\s.*)?$/.test(name));
    return {
      from: from ?? dynamic ?? '',
      typesOnly: type !== undefined || typeOf !== undefined || allTypes,
      line: text.slice(0, match.index).split('\n').length,
    };
  });
}

function resolved(path: string, from: string): string {
  return join('/', path, '..', from).slice(1).replaceAll('\\', '/');
}

function isPure(path: string): boolean {
  return (
    !IMPURE.includes(layerOf(path) as Layer) &&
    !/^core\/model\/(crypto|cpace|sodium)\.ts$/.test(path)
  );
}

function packageOf(from: string): string {
  return from
    .split('/')
    .slice(0, from.startsWith('@') ? 2 : 1)
    .join('/');
}

function mayUse(path: string, name: string): boolean {
  return Object.entries(PACKAGES).some(
    ([place, names]) => path.startsWith(place) && names.includes(name),
  );
}

/** Why an import is wrong, or undefined. */
function fault(source: Source, { from, typesOnly }: Import): string | undefined {
  if (from.startsWith('.')) {
    if (!/\.(js|css)$/.test(from)) return `imports end in .js: ${from}`;
    const target = layerOf(resolved(source.path, from));
    if (target === source.layer) return undefined;
    const allowed: readonly string[] = LAYERS[source.layer];
    if (allowed.includes(target)) return undefined;
    if (source.layer === 'board/page' && CORE_FOR_PAGE.test(resolved(source.path, from)))
      return undefined;
    if (typesOnly && TYPES_ONLY[source.layer]?.includes(target as Layer) === true) return undefined;
    return `${source.layer} may not import ${target}: ${from}`;
  }
  if (builtinModules.includes(from)) return `write node:${from}`;
  if (from.startsWith('node:')) {
    const hasNode = !isPure(source.path) && source.layer !== 'board/page';
    return hasNode ? undefined : `${source.layer} may not import ${from} here`;
  }
  const name = packageOf(from);
  return mayUse(source.path, name) ? undefined : `${name} does not belong in ${source.path}`;
}

function bannedIn({ path, code }: Source, bans: readonly Ban[]): string[] {
  if (!bans.some(([, ban]) => code.some((line) => ban.test(line)))) return [];
  return code.flatMap((line, index) =>
    bans.filter(([, ban]) => ban.test(line)).map(([what]) => `src/${path}:${index + 1}: ${what}`),
  );
}

/** Takes the imports of each file or folder. Returns at least one circle if there is any. */
function circlesIn(imports: ReadonlyMap<string, Iterable<string>>): string[] {
  const circles: string[] = [];
  const done = new Set<string>();
  const visit = (name: string, above: readonly string[]): void => {
    const at = above.indexOf(name);
    if (at >= 0) circles.push([...above.slice(at), name].join(' -> '));
    if (at >= 0 || done.has(name)) return;
    for (const other of imports.get(name) ?? []) visit(other, [...above, name]);
    done.add(name);
  };
  for (const name of imports.keys()) visit(name, []);
  return circles;
}

describe('tidy', () => {
  let all: readonly Source[];
  before(() => (all = sources()));

  it('layers import downwards only, and packages where they belong', () => {
    const faults = all.flatMap((source) =>
      source.imports.flatMap((found) => {
        const why = fault(source, found);
        return why === undefined ? [] : [`src/${source.path}:${found.line}: ${why}`];
      }),
    );
    assert.deepEqual(faults, []);
  });

  it('other layers use src/repo only through its interface, and never its tables', () => {
    const outside = all.filter(({ layer }) => layer !== 'repo');
    const imported = outside.flatMap((source) =>
      source.imports.flatMap(
        ({ from }) => /^repo\/(.*)\.js$/.exec(resolved(source.path, from))?.[1] ?? [],
      ),
    );
    assert.deepEqual([...new Set(imported)].sort(), REPO_INTERFACE);
    const usesTables: Ban = ['ask replica.index', /(?<!\.)\.tables\b|[{,] tables\b[^:=]*\}/];
    assert.deepEqual(
      outside
        .filter(({ layer }) => layer !== 'crdt')
        .flatMap((source) => bannedIn(source, [usesTables])),
      [],
    );
  });

  it('folders import each other in one direction', () => {
    const below = new Map<string, Set<string>>();
    for (const source of all) {
      const folder = dirname(source.path);
      const others = below.get(folder) ?? new Set();
      below.set(folder, others);
      for (const { from } of source.imports) {
        if (from.startsWith('.')) others.add(dirname(resolved(source.path, from)));
      }
      others.delete(folder);
    }
    assert.deepEqual(circlesIn(below), []);
  });

  it('no files of the application import each other in a circle, not even for types', () => {
    const imports = all
      .filter(({ layer }) => layer === 'app')
      .map((source): [string, string[]] => [
        source.path,
        source.imports
          .filter(({ from }) => from.startsWith('.'))
          .map(({ from }) => resolved(source.path, from).replace(/\.js$/, '.ts')),
      ]);
    assert.deepEqual(circlesIn(new Map(imports)), []);
  });

  it('no two exported types share a name', () => {
    const declaration = /^export (?:abstract )?(?:interface|type|class|enum) (\w+)/;
    const firstPath = new Map<string, string>();
    const faults = all.flatMap(({ path, lines }) =>
      lines.flatMap((line, index) => {
        const name = declaration.exec(line)?.[1];
        if (name === undefined) return [];
        const first = firstPath.get(name) ?? path;
        firstPath.set(name, first);
        return first === path ? [] : [`src/${path}:${index + 1}: src/${first} has ${name}, too`];
      }),
    );
    assert.deepEqual(faults, []);
  });

  it('pure code knows no clock, chance, timer or process', () => {
    const faults = all
      .filter(({ path, layer }) => isPure(path) && layer !== 'board/page')
      .flatMap((source) => bannedIn(source, BANS));
    assert.deepEqual(faults, []);
  });

  it('the application reaches time, chance and the network only through its context', () => {
    const faults = all
      .filter(({ layer }) => SIMULATED.includes(layer))
      .flatMap((source) => [
        ...bannedIn(source, [...TIME_AND_CHANCE, ['fetch', /(?<![.\w]|async )fetch\(/]]),
        ...source.imports
          .filter(({ from, typesOnly }) => !typesOnly && REAL_WORLD.test(from))
          .map(({ from, line }) => `src/${source.path}:${line}: ${from}`),
      ]);
    assert.deepEqual(faults, []);
  });

  it('nothing makes a sleep of its own', () => {
    const faults = all.flatMap((source) => [
      ...bannedIn(source, HAND_MADE_SLEEP),
      ...source.imports
        // `node/disk` lies below the folder of the machine's clock, so it can't pass one to `sleep`.
        .filter(
          ({ from }) => from === 'node:timers/promises' && dirname(source.path) !== 'node/disk',
        )
        .map(({ from, line }) => `src/${source.path}:${line}: ${from}`),
    ]);
    assert.deepEqual(faults, []);
  });

  it('only the parser and the table of remotes test the kind of an address', () => {
    const faults = all
      .filter(({ path }) => !KNOW_KINDS.includes(path))
      .flatMap(({ path, lines }) =>
        lines.flatMap((line, index) =>
          KIND_OF_REMOTE.test(line) ? [`src/${path}:${index + 1}`] : [],
        ),
      );
    assert.deepEqual(faults, [], 'ask the record that endpointOf returns');
  });

  it('only node/system asks which operating system this is, and starts programs', () => {
    const faults = all
      .filter(({ path }) => dirname(path) !== 'node/system')
      .flatMap((source) => [
        ...bannedIn(source, [['ask SYSTEM', /\bprocess\.platform\b|\b(os\.)?platform\(\)/]]),
        ...source.imports
          .filter(({ from, typesOnly }) => !typesOnly && from === 'node:child_process')
          .map(({ line }) => `src/${source.path}:${line}: use node/system/childProcess.ts`),
      ]);
    assert.deepEqual(faults, []);
  });

  it('only src/app/remotes sees the raw outcome of an exchange', () => {
    const raw = /\b(RemoteOutcome|NOTHING_EXCHANGED|coveringRemote|exchangeOne(?!\.js))\b/;
    const faults = all
      .filter(({ path }) => !path.startsWith('app/remotes/'))
      .flatMap((source) => bannedIn(source, [['name a need, and read the verdict', raw]]));
    assert.deepEqual(faults, []);
  });

  it('nothing ends the process', () => {
    const faults = all.flatMap(({ path, code }) =>
      code.flatMap((line, index) => (EXIT.test(line) ? [`src/${path}:${index + 1}`] : [])),
    );
    assert.deepEqual(faults, []);
  });

  const everything = ['src', 'test', 'scripts', 'bin', 'bench'].flatMap((folder) =>
    list(folder).map((path) => `${folder}/${path}`),
  );

  it(`files have at most ${LINES_MAX} lines and open with what they are`, () => {
    // Recorded workspaces are data.
    const written = everything.filter((path) => !/^test\/abi\/.*\/workspace\//.test(path));
    const faults = written.flatMap((path) => {
      const lines = read(path);
      const opening = lines.find((line) => !/^(#!.*|'use strict';|\s*)$/.test(line)) ?? '';
      return [
        ...(lines.length > LINES_MAX ? [`${path}:${lines.length}: too long`] : []),
        // A test says what it is by its first `describe`.
        ...(/^\/[*/]/.test(opening) || /^bin\/|\.test\.ts$/.test(path)
          ? []
          : [`${path}:1: no comment`]),
      ];
    });
    assert.deepEqual(faults, []);
  });

  it('nothing is left for later, and no path of a machine is in a file', () => {
    const machine = /(^|[^\w./-])\/work\//;
    const faults = everything
      .filter((path) => path !== 'test/tidy.test.ts')
      .flatMap((path) =>
        read(path).flatMap((line, index) =>
          MARKS.test(line) || machine.test(line) ? [`${path}:${index + 1}: ${line.trim()}`] : [],
        ),
      );
    assert.deepEqual(faults, []);
  });
});
