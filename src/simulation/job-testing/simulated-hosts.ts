/** Hosts of a job test. Stubs or the simulated hypervisors answer their commands; no process is ever started. */

import { CallError } from '../../common/errors.ts';
import { matchesWildcard } from '../../common/text/wildcard.ts';
import type { CommandOptions, CommandResult, Host } from '../../core/hosts/host.ts';
import type { InProcessSimulator } from '../cloud/simulator.ts';
import { readRequest, withoutLoader } from './read-request.ts';
import { currentCaller, type Recorder } from './recorder.ts';
import { type RunningCommand, SimulatedDetached } from './simulated-detached.ts';
import type { CommandStub } from './test-file.ts';

/** Long enough for the next owner of a run to find a detached command still running, unless its timeout is shorter. */
const DETACHED_MS = 5000;
const SUCCESS: CommandResult = { exit: 0, stdout: '', stderr: '' };
/** How the shell of a simulated hypervisor reports what it cannot do. */
const UNSUPPORTED = /^sh: |not supported by the simulated host/m;

export class SimulatedHosts {
  readonly #stubs: readonly CommandStub[];
  readonly #simulator: InProcessSimulator;
  readonly #recorder: Recorder;
  readonly #detached: SimulatedDetached;

  constructor(stubs: readonly CommandStub[], simulator: InProcessSimulator, recorder: Recorder) {
    this.#stubs = stubs;
    this.#simulator = simulator;
    this.#recorder = recorder;
    this.#detached = new SimulatedDetached(simulator.world);
  }

  host(name: string): Host {
    return {
      run: async (argv, options) => {
        currentCaller();
        const request = readRequest(argv, options.input);
        const { result, endsAt } = await (request === undefined
          ? this.#start(name, argv, { ...options, detached: false })
          : this.#detached.call(name, request.words, (command) =>
              this.#start(name, command, { ...options, input: request.input, detached: true }),
            ));
        await this.#awaitEnd(name, endsAt, options);
        for (const stream of ['stdout', 'stderr'] as const)
          for (const line of linesOf(result[stream])) options.onLine?.(stream, line);
        return result;
      },
    };
  }

  /**
   * Answers a command with the first stub that matches, or else with the simulated hypervisor. If neither knows the
   * command, it is assumed to succeed. Each command is recorded as at most one effect.
   */
  async #start(
    host: string,
    sent: readonly string[],
    { timeoutMs, input = '', detached }: CommandOptions & { readonly detached: boolean },
  ): Promise<RunningCommand> {
    const { world, inProcess } = this.#simulator;
    const { effect: effectOfStep = 'once', name = '' } = currentCaller();
    const argv = withoutLoader(sent, input, name);
    const command = argv.join(' ').replaceAll(/\s+/g, ' ').trim();
    const text = `${host}: ${command}`;
    const matching = this.#stubs.filter(
      (one) => matchesWildcard(host, one.on) && matchesWildcard(command, one.command),
    );
    const stub = this.#recorder.choose(matching, host);
    const endsAt = world.now + (stub?.takes ?? (detached ? Math.min(DETACHED_MS, timeoutMs / 2) : 0));
    const effect = stub?.effect ?? effectOfStep;
    let isRecorded = false;
    const recordOnce = (what = text, repeatable = effect === 'idempotent'): void => {
      if (!isRecorded) this.#recorder.record(what, { repeatable });
      isRecorded = true;
    };

    if (stub === undefined && Object.hasOwn(world.state.hypervisors, host)) {
      const hypervisor = inProcess.host(host, (change) =>
        change === 'reboot' ? recordOnce(`${host}: reboot`, false) : recordOnce(),
      );
      const result = await hypervisor.run(argv, { timeoutMs });
      if (detached && effect !== 'read') recordOnce();
      if (result.exit === 0 || !UNSUPPORTED.test(result.stderr)) return { result, endsAt };
      this.#recorder.unsimulated.add(text);
    }
    if (stub === undefined) this.#recorder.assumed.add(text);
    if (effect !== 'read') recordOnce();
    const { exit, stdout, stderr } = stub ?? SUCCESS;
    return { result: { exit, stdout: stdout.replaceAll('$host', host), stderr }, endsAt };
  }

  /** Throws like the SSH client if the caller stops waiting first. */
  async #awaitEnd(host: string, endsAt: number, { timeoutMs, signal }: CommandOptions): Promise<void> {
    const { world } = this.#simulator;
    const stopped = AbortSignal.any([currentCaller().signal, ...(signal ? [signal] : [])]);
    const until = Math.min(endsAt, world.now + timeoutMs);
    const look = (): void => world.look();
    stopped.addEventListener('abort', look);
    await world.until(() => stopped.aborted || world.now >= until, until);
    stopped.removeEventListener('abort', look);
    if (world.now >= endsAt) return;
    const why = stopped.aborted ? 'it was cancelled' : `timed out after ${timeoutMs / 1000} s`;
    throw new CallError(`${host}: the outcome of a command is unknown: ${why}`, {
      retryable: true,
      sent: true,
      why,
    });
  }
}

function linesOf(output: string): string[] {
  return output === '' ? [] : output.replace(/\n$/, '').split('\n');
}
