/** Prints a request for a right, which a member can grant with `wn cap grant`. */
import { WnCommand, type TextOutput } from '../cli/command.js';
import { deviceKey } from '../app/workspace/repository.js';
import { encodeCapRequest } from '../caps/request.js';
import { toHex } from '../core/bytes.js';
import { showDevice } from '../core/model/ids.js';

interface RequestResult {
  readonly request: string;
  readonly device: string;
  readonly name: string;
}

export default class RequestCommand extends WnCommand<typeof RequestCommand, RequestResult> {
  static override readonly summary = 'Ask to join a workspace, or for more rights';
  static override readonly purpose = 'people';
  static override readonly description =
    'Prints a line with the public key and the name of this device. Send the line to a member who ' +
    'may invite others. That member runs wn cap grant LINE, which prints what to run here next.\n\n' +
    'The line is no secret, because only this device can use the answer. wn itself sends nothing.';
  static override readonly examples = [
    'wn request',
    'wn request | ssh desk wn -C notes cap grant -',
  ];
  static override readonly result = '{request, device, name}';

  protected async execute(): Promise<RequestResult> {
    const { publicKey, name } = await deviceKey(this.context);
    const device = toHex(publicKey);
    await this.notice(
      'send this line to a member who may invite others; that member runs: wn cap grant LINE',
    );
    return { request: encodeCapRequest({ device, name }), device: showDevice(device), name };
  }

  protected render({ request }: RequestResult, out: TextOutput): void {
    out.line(request);
  }
}
