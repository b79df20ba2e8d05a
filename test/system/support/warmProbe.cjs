/**
 * Preloaded into each `wn` of a `WarmProbe`. It takes the timing out of the tests, and reports what the
 * warm process does. The process inherits `NODE_WARM_PROBE`, like all variables of Node.js.
 */
const childProcess = require('node:child_process');
const fs = require('node:fs');
const net = require('node:net');
const { join } = require('node:path');
const { beforeEachChange } = require('./killAtStep.cjs');

const { NODE_WARM_PROBE: folder, WN_HOME, HOME, IMPATIENT } = process.env;
const [EXIT_FRAME, COLD_FRAME, HEAD_BYTES] = [4, 7, 5];
const PATIENCE_MS = 100_000;

const { appendFileSync, rmSync } = fs;
let isNoting = false;
function note(name, line) {
  isNoting = true;
  appendFileSync(join(folder, name), `${line}\n`);
  isNoting = false;
}

function textOf(file) {
  try {
    return fs.readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}

/** On a busy machine, the client would often give up on the process, and run cold. */
function waitForEachAnswer() {
  const real = globalThis.setTimeout;
  globalThis.setTimeout = Object.assign((run, ms, ...rest) => {
    const isLimit = ms < 100 && new Error().stack.split('\n')[2].includes('client.cjs');
    return real(run, isLimit ? PATIENCE_MS : ms, ...rest);
  }, real);
}

/** The command that starts the process ends only when the process listens, or has ended. */
function waitForEachStart() {
  const real = childProcess.spawn;
  childProcess.spawn = (program, words, ...rest) => {
    if (!words?.includes?.('--warm')) return real(program, words, ...rest);
    const address = () => textOf(join(WN_HOME ?? join(HOME, '.config/wn'), 'up/commands.json'));
    const before = address();
    const child = real(program, words, ...rest);
    note('started', child.pid);
    const isRunning = () => /\) [^Z]/.test(textOf(`/proc/${child.pid}/stat`));
    while (isRunning() && ['', before].includes(address()))
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
    return child;
  };
}

/** A step is a change of a file, or a write to the client. The file `kill` has `STEP [PID]`. */
function watchCommands() {
  let command = null;
  const step = () => {
    if (command === null || isNoting || ++command.steps !== command.killAt) return;
    note('killed', command.victim);
    process.kill(command.victim, 'SIGKILL');
  };
  beforeEachChange(step);

  function watch(socket) {
    const order = textOf(join(folder, 'kill')).trim();
    command = null;
    if (order !== '') rmSync(join(folder, 'kill'));
    const [killAt, victim = process.pid] = order.split(' ').map(Number);
    const own = (command = { steps: 0, killAt, victim });
    const write = socket.write.bind(socket);
    let unread = Buffer.alloc(0);
    socket.write = (bytes, ...rest) => {
      step();
      unread = Buffer.concat([unread, bytes]);
      while (unread.length >= HEAD_BYTES && unread.length >= HEAD_BYTES + unread.readUInt32BE(1)) {
        const end = HEAD_BYTES + unread.readUInt32BE(1);
        const isExit = unread[0] === EXIT_FRAME && /^\d/.test(unread.subarray(HEAD_BYTES, end));
        if (isExit) note('served', `${process.pid} ${own.steps}`);
        if (isExit || unread[0] === COLD_FRAME) own.killAt = 0;
        unread = unread.subarray(end);
      }
      return write(bytes, ...rest);
    };
  }

  const real = net.createServer;
  net.createServer = (...given) => {
    const server = real(...given);
    return server.prependListener('connection', (socket) => {
      if (String(server.address()).includes('/commands-')) watch(socket);
    });
  };
}

if (IMPATIENT === undefined) waitForEachAnswer();
waitForEachStart();
if (process.argv.includes('--warm')) watchCommands();
