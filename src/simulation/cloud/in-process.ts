/**
 * Access to the simulated cloud and its hosts without a network, for callers in the same process that use the simulated
 * time.
 */

import { CallError } from '../../common/errors.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import type { CommandOptions, CommandResult, Host } from '../../core/hosts/host.ts';
import { SimulatedDetached } from '../job-testing/simulated-detached.ts';
import type { RequestHandler } from './api/http.ts';
import { USER } from './hosts/hosts.ts';
import { machineOf, type OnMachineChange } from './hosts/machine.ts';
import { runProgram } from './hosts/shell.ts';
import type { SimulatedHypervisor } from './state.ts';
import type { World } from './world.ts';

/** An HTTP request of the OpenStack client. */
interface ClientRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  /** Timeout in simulated time. */
  readonly answerMs: number;
}

interface ClientResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly text: string;
  /** The parsed text. Must not be modified. */
  readonly body: unknown;
}

export interface InProcess {
  /** Keystone's URL. The origin does not matter. */
  readonly authUrl: string;
  /** Sends a request to one of the services. Throws ECONNRESET or ETIMEDOUT like a real network. */
  exchange(asked: ClientRequest): Promise<ClientResponse>;
  /** `onChange` is called when a command reboots the machine, or starts or stops a service. */
  host(hypervisor: string, onChange?: OnMachineChange): Host;
}

interface RequestHooks {
  readonly before: () => void;
  readonly after: () => void;
}

export function openInProcess(world: World, handle: RequestHandler, hooks: RequestHooks): InProcess {
  const detached = new SimulatedDetached(world);
  return {
    authUrl: 'http://simulator.invalid/identity/v3',

    async exchange({ method, url, headers, body = '', answerMs }) {
      const reply = await handle({ method, url, headers, body });
      if (reply === 'reset') throw networkError('ECONNRESET', 'the connection was reset');
      if (reply === 'silence') {
        await world.sleep(answerMs);
        throw networkError('ETIMEDOUT', `it took longer than ${answerMs / 1000} s`);
      }
      const { status, headers: answered = {}, body: content } = reply;
      return {
        status,
        headers: answered,
        body: content,
        // Serialized on demand, because it is long and rarely read.
        get text() {
          return content === undefined ? '' : JSON.stringify(content);
        },
      };
    },

    host: (name, onChange) => ({
      run: (argv, options) => run(world, name, { argv, options, hooks, onChange, detached }),
    }),
  };
}

/** One reason for all commands: creating an error takes longer than most of them. */
const ENDED = new Error('the command has ended');

interface InProcessCommand {
  readonly argv: readonly string[];
  readonly options: CommandOptions;
  readonly hooks: RequestHooks;
  readonly onChange: OnMachineChange | undefined;
  readonly detached: SimulatedDetached;
}

/** Behaves like a command over SSH: refused while the machine is off, interrupted when it goes down. */
async function run(
  world: World,
  name: string,
  { argv, options, hooks, onChange, detached }: InProcessCommand,
): Promise<CommandResult> {
  const { timeoutMs, signal, onLine, input = '' } = options;
  hooks.before();
  signal?.throwIfAborted();
  const hypervisor = world.named(name);
  if (hypervisor.power === 'off') throw notSent(name, 'connect ECONNREFUSED');

  const stop = new AbortController();
  const ended = execute(world, hypervisor, { argv, input, onChange, detached, stop: stop.signal });
  // The result of an interrupted command is ignored.
  ended.catch(() => undefined);
  const interruption = interruptionOf(world, hypervisor, { timeoutMs, signal });
  try {
    const result = await Promise.race([ended, interruption.happened]);
    if ('whyInterrupted' in result) throw outcomeUnknown(name, argv, result.whyInterrupted);
    for (const stream of ['stdout', 'stderr'] as const)
      for (const line of result[stream].split('\n').slice(0, -1)) onLine?.(stream, line);
    return result;
  } finally {
    stop.abort(ENDED);
    interruption.stopWatching();
    hooks.after();
  }
}

async function execute(
  world: World,
  hypervisor: SimulatedHypervisor,
  {
    argv,
    input,
    onChange,
    detached,
    stop,
  }: Pick<InProcessCommand, 'argv' | 'onChange' | 'detached'> & { input: string; stop: AbortSignal },
): Promise<CommandResult> {
  let stdout = '';
  let stderr = '';
  const session = {
    machine: machineOf(world, hypervisor, onChange),
    user: USER,
    detached,
    streams: {
      in: input,
      out: (text: string) => void (stdout += text),
      err: (text: string) => void (stderr += text),
    },
    args: ['sh'],
    signal: stop,
  };
  const exit = await runProgram(session, argv);
  return { exit, stdout, stderr };
}

/** Resolves with the reason when the command is interrupted: reboot, abort or timeout. */
function interruptionOf(
  world: World,
  hypervisor: SimulatedHypervisor,
  { timeoutMs, signal }: { timeoutMs: number; signal: AbortSignal | undefined },
): { readonly happened: Promise<{ whyInterrupted: string }>; stopWatching(): void } {
  const { boots } = hypervisor;
  const until = world.now + timeoutMs;
  let isWatching = true;
  const isDown = () => hypervisor.power === 'off' || hypervisor.boots !== boots;
  const over = () => !isWatching || isDown() || signal?.aborted === true || world.now >= until;
  const describe = (): string => {
    if (isDown()) return 'the connection broke';
    return signal?.aborted === true ? 'it was cancelled' : `timed out after ${timeoutMs / 1000} s`;
  };
  const happened = world.until(over, until).then(() => ({ whyInterrupted: describe() }));
  const look = (): void => world.look();
  signal?.addEventListener('abort', look, { once: true });
  return {
    happened,
    stopWatching() {
      isWatching = false;
      signal?.removeEventListener('abort', look);
      look();
    },
  };
}

/** Errors as thrown by the SSH client; `sent` tells whether the command may have had an effect. */
function notSent(name: string, why: string): Error {
  return sshError(`${name} cannot be reached: ${why}`, { sent: false, why });
}

function outcomeUnknown(name: string, argv: readonly string[], why: string): Error {
  const shown = argv.join(' ').replaceAll(/\s+/g, ' ');
  return sshError(
    joinClauses(
      `\`${shown}\` was sent to ${name}, but its outcome is unknown`,
      why,
      'The command may still be running.',
    ),
    { sent: true, why },
  );
}

function sshError(message: string, more: { sent: boolean; why: string }): Error {
  return Object.assign(new CallError(message, { retryable: true, ...more }), { name: 'SshError' });
}

function networkError(code: string, message: string): Error {
  return Object.assign(new Error(message), { code });
}
