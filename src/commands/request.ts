/** Prints a request for a right, which a member can grant with `wn cap grant`. */
import { WnCommand, type TextOutput } from '../cli/command.js';
import { styleFor } from '../cli/output.js';
import { requestRight, type RequestResult } from '../app/members/request.js';
import { wn, elsewhere } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';

export default class RequestCommand extends WnCommand<typeof RequestCommand, RequestResult> {
  static override readonly summary = 'Ask to join a workspace, or for more rights';
  static override readonly purpose = 'people';
  static override readonly description =
    'Prints a line with the public key and the name of this device. Send the line to a member who ' +
    'may invite others. That member runs wn cap grant LINE, which prints what to run here next.\n\n' +
    'In a copy whose right has expired, wn also prints the command that renews it. On a ' +
    'member’s device, it prints the command that changes the role, or that invites a removed device again.\n\n' +
    'The line is no secret, because only this device can use the answer. wn itself sends nothing.';
  static override readonly examples = [
    'wn request',
    'wn request | ssh desk wn -C notes cap grant -',
  ];
  static override readonly result = '{request, device, name, renewal?, promotion?, invitation?}';

  protected async execute(): Promise<RequestResult> {
    const result = await requestRight(this.context);
    const { renewal, promotion, invitation } = result;
    if (styleFor(this.context).isPlain && !this.context.json) return result;
    if (invitation !== undefined) {
      await this.notice(
        say`this device seems to be removed, so it needs a new invitation; ask an admin to run: ${invitation} (or, if the member was removed: ${elsewhere(wn('member add', ['NAME']))}); afterwards, run here: ${wn('join', ['INVITATION'])}`,
      );
      return result;
    }
    const first =
      promotion === undefined
        ? say`send this line to a member who may invite others; that member runs: ${elsewhere(wn('cap grant', ['LINE']))}`
        : say`this device belongs to a member; for more rights, ask an admin to run: ${promotion}; afterwards, run here: ${wn('sync')}`;
    await this.notice(
      renewal === undefined
        ? first
        : say`your right has expired; a member who may invite others renews it with: ${renewal}; afterwards, run here: ${wn('sync')}`,
    );
    return result;
  }

  protected render(
    { request, renewal, promotion, invitation }: RequestResult,
    out: TextOutput,
  ): void {
    if (!out.style.isPlain) return out.line(request);
    if (invitation !== undefined) {
      out.line('This device seems to be removed, so it needs a new invitation.');
      out.nextStep('Ask an admin to run', invitation);
      out.nextStep('Or, if the member was removed', elsewhere(wn('member add', ['NAME'])));
      return out.nextStep('Afterwards, run here', wn('join', ['INVITATION']));
    }
    if (promotion !== undefined) {
      out.nextStep('For more rights, ask an admin to run', promotion);
      return out.nextStep('Afterwards, run here', wn('sync'));
    }
    if (renewal !== undefined)
      out.line('Your access has ended. Your files and edits are safe here.');
    out.nextStep(
      'Ask a member who may invite others to run',
      renewal ?? elsewhere(wn('cap grant', [request])),
    );
    if (renewal === undefined) out.line('That command prints what to run here next.');
    else out.nextStep('Afterwards, run here', wn('sync'));
  }
}
