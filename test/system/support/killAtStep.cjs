/** Preloaded into `wn`: kills it before the change of a file whose number `KILL_AT_STEP` has. */
const fs = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');

const isChange = (name, [first, flags]) =>
  name.startsWith('open') ? /[wa]/.test(String(flags)) : first !== 1 && first !== 2;

function beforeEachChange(step) {
  for (const call of [
    'open',
    'write',
    'writev',
    'writeFile',
    'fsync',
    'rename',
    'link',
    'unlink',
    'rm',
  ]) {
    for (const name of [call, `${call}Sync`]) {
      const real = fs[name];
      fs[name] = Object.assign((...given) => {
        if (isChange(name, given)) step();
        return real(...given);
      }, real);
    }
  }
  syncBuiltinESMExports();
}

let left = Number(process.env.KILL_AT_STEP);
if (left > 0) beforeEachChange(() => --left === 0 && process.kill(process.pid, 'SIGKILL'));

module.exports = { beforeEachChange };
