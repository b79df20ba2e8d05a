/** Runs the scripts of jobs for workers. */
import { Flags, ServerCommand, WnError } from '../cli/command.js';
import { runModuleThread, serveEngineOnStdio } from '../jobs/engineServer/serveScripts.js';
import { showHostPort } from '../app/remotes/connect/address.js';
import { runEngineServer } from '../jobs/engineServer/listen.js';
import { wn, workspacePath } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';
import { commandName } from '../core/hints/commandName.js';

export default class Engine extends ServerCommand<typeof Engine> {
  static override readonly summary = 'Run the scripts of jobs for many workers';
  static override readonly purpose = 'tasks';
  static override readonly description =
    'Usually each worker starts an engine of its own. Many small workers can share one instead, ' +
    'which saves memory:\n\n' +
    '  wn engine --listen ../engine.sock         for workers on this machine\n' +
    '  wn engine --listen :5002                  for workers on others\n' +
    '  wn worker --engine ADDRESS[,ADDRESS…]     with the address that it prints\n\n' +
    'An engine only computes: the worker carries out the steps, with its own files, secrets and ' +
    'network. If an engine dies, its scripts continue on the next one.\n\n' +
    'At a port, an engine runs in a workspace and serves that workspace’s devices with the right ' +
    'execute. At a path, it serves all programs of its user.';
  static override readonly flags = {
    listen: Flags.string({
      helpValue: 'ADDRESS',
      description: 'HOST:PORT, :PORT for every address of this machine, or the path of a socket.',
    }),
    http: Flags.string({
      dependsOn: ['listen'],
      helpValue: 'HOST:PORT',
      description: 'Serve /healthz and /metrics (Prometheus) at this address.',
    }),
    stdio: Flags.boolean({ hidden: true, exclusive: ['listen'] }),
    module: Flags.boolean({ hidden: true, exclusive: ['listen'] }),
  };
  static override readonly examples = [
    'wn engine --listen ../engine.sock',
    'wn engine --listen :5002',
  ];
  static override readonly result = '{ready, address, http?}, once it listens';

  protected async execute(): Promise<void> {
    const { listen, http, stdio, module } = this.flags;
    if (module) {
      await runModuleThread();
    } else if (stdio) {
      await serveEngineOnStdio(this.context);
    } else if (listen !== undefined) {
      await runEngineServer(this.context, { listen, http }, async (address, status) => {
        const at = status === null ? {} : { http: showHostPort(status) };
        if (status !== null) await this.notice(`status at http://${showHostPort(status)}/metrics`);
        await this.announce({ ready: true, address, ...at }, `listening: ${address}`);
      });
    } else {
      throw new WnError('usage', `${commandName('engine')} needs an address to listen on`, {
        hint: say`a single worker starts its engine itself; for many: ${wn('engine', { listen: workspacePath('../engine.sock') })}`,
      });
    }
  }
}
