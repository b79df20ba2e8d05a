/**
 * Decides whether the warm process would act exactly as a caller's own process. A caller with fewer
 * rights, as in a sandbox, must gain nothing. So the kernel is asked about it, and not the caller.
 */
import { readFileSync, readlinkSync, statSync } from 'node:fs';
import { tryOr } from '../../core/errors.js';
import type { Environment } from '../../core/ports.js';
import { deviceHomeFolder } from '../home.js';
import { SYSTEM } from '../system/current.js';
import { describeUser, type RunRequest } from './protocol.js';

/**
 * Variables that Node.js, the C library or wn apply to a whole process. A command gets all others
 * from its caller.
 */
const PROCESS_WIDE =
  /^(HOME|TZ|TZDIR|LANG|LANGUAGE|WN_ONLY_WRITER|RES_OPTIONS|LOCALDOMAIN|HOSTALIASES|FAKETIME.*|(LC|NODE|UV|ICU|SSL|OPENSSL|LD|DYLD)_.*|\w+_proxy)$/i;

const STATUS_LINES = /^(Umask|Uid|Gid|Groups|Cap(Prm|Eff|Bnd|Amb)|NoNewPrivs|Seccomp\w*):.*/gm;
const NAMESPACES = ['mnt', 'net', 'user', 'pid', 'uts', 'time'];

export function processWideVariables(env: Environment): Environment {
  const pairs = Object.entries(env).filter(([name]) => PROCESS_WIDE.test(name));
  return Object.fromEntries(pairs.sort(([a], [b]) => (a < b ? -1 : 1)));
}

/**
 * What Linux lets a process do. Null if that is unknown. Landlock's rules aren't shown anywhere, so
 * that holds for each process that may have some.
 */
function rightsOf(pid: number | 'self'): string | null {
  const read = (name: string): string => readFileSync(`/proc/${pid}/${name}`, 'latin1');
  return tryOr(null, () => {
    const status = read('status');
    if (!/^NoNewPrivs:\s0/m.test(status)) return null;
    const { dev, ino } = statSync(`/proc/${pid}/root`);
    return JSON.stringify([
      status.match(STATUS_LINES),
      NAMESPACES.map((name) => tryOr(null, () => readlinkSync(`/proc/${pid}/ns/${name}`))),
      [dev, ino],
      read('limits').match(/^Max file size.*/m),
      tryOr(null, () => read('attr/current')),
    ]);
  });
}

/** False if this process is in a sandbox, so that no caller could be shown to equal it. */
export function mayHaveEqualCallers(): boolean {
  return !SYSTEM.programs.showsRights || rightsOf('self') !== null;
}

export class CallerCheck {
  private readonly user = describeUser();
  private readonly rights = SYSTEM.programs.showsRights ? rightsOf('self') : '';

  constructor(
    private readonly build: string,
    private readonly home: string,
  ) {}

  /** Null for an equal caller. `challenge` is that of the `Welcome`. */
  differenceOf(request: RunRequest, challenge: string | null): string | null {
    const { pid, env } = request;
    if (request.build !== this.build) return 'it is of another installation';
    if (request.user !== this.user) return 'it has another user, other groups or another umask';
    if (deviceHomeFolder(env) !== this.home) return 'it has another WN_HOME';
    const [own, given] = [processWideVariables(process.env), processWideVariables(env)];
    const other = Object.keys({ ...own, ...given }).find((name) => own[name] !== given[name]);
    if (other !== undefined) return `it has another value of ${other}`;
    if (challenge === null) return null;
    const rights = Number.isSafeInteger(pid) ? rightsOf(pid) : null;
    const isEqual =
      rights !== null &&
      rights === this.rights &&
      tryOr(null, () => readFileSync(`/proc/${pid}/comm`, 'latin1')) === `${challenge}\n`;
    return isEqual ? null : 'it has other rights, limits or namespaces';
  }
}

/** Runs `work` in the caller's folder and with its variables, which programs then inherit. */
export async function asCaller<T>({ cwd, env }: RunRequest, work: () => Promise<T>): Promise<T> {
  const before = { cwd: tryOr('/', () => process.cwd()), env: { ...process.env } };
  const names = Object.keys({ ...before.env, ...env }).filter(
    (name) => before.env[name] !== env[name],
  );
  const apply = (values: Environment): void => {
    for (const name of names) {
      if (values[name] === undefined) delete process.env[name];
      else process.env[name] = values[name];
    }
  };
  process.chdir(cwd);
  apply(env);
  try {
    return await work();
  } finally {
    apply(before.env);
    if (tryOr(false, () => process.chdir(before.cwd)) === false) process.chdir('/');
  }
}
