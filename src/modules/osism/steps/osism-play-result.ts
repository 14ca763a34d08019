/**
 * Determines the actual result of an OSISM play. `osism apply` reports a failure if the play prints nothing for five
 * minutes, or if its own container is replaced, although the play is still running.
 */

import type { Host } from '../../../core/hosts/host.ts';
import type { ClassifyResult } from '../../../core/steps/remote-command.ts';
import { findFaults, findPlayState, findTaskId } from '../output.ts';

const QUERY_TIMEOUT_MS = 60_000;
/** A busy worker may fail to answer once or twice. */
const MAX_MISSED_CHECKS = 3;
const HISTORY = '/share/ansible-execution-history.json';

/** Classifies the result of one `osism apply` on the manager. While the result is undefined, the caller asks again. */
export function playResult(manager: Host): ClassifyResult {
  let missedChecks = 0;
  return async (commandResult, { signal, log }) => {
    const ask = (...argv: readonly string[]) => manager.run(argv, { timeoutMs: QUERY_TIMEOUT_MS, signal });
    const task = findTaskId(commandResult.lastLines);
    if (commandResult.exit === 0 || task === undefined) return commandResult;

    // The order matters: a play that ends between the two queries is already in the history for the second query.
    const running = await ask('osism', 'get', 'tasks');
    const history = await ask('docker', 'exec', 'osismclient', 'grep', '-F', task, HISTORY);
    const state = findPlayState(task, { running, history });
    // OSISM keeps the output of a play for a day.
    const readOutput = async () => (await ask('osism', 'wait', '--output', task)).stdout.split('\n');
    if (state === 'success') return { ...commandResult, state: 'ended', exit: 0 };
    if (state === 'runs') {
      missedChecks = 0;
      log.info(`\`osism apply\` has exited, but its play has not finished yet (task ${task})`);
      return undefined;
    }
    if (state === 'gone') {
      missedChecks += 1;
      return missedChecks < MAX_MISSED_CHECKS ? undefined : { ...commandResult, state: 'lost' };
    }
    let faults = findFaults(commandResult.lastLines);
    if (faults.length === 0) faults = findFaults(await readOutput());
    return {
      state: 'ended',
      exit: commandResult.exit ?? 1,
      lastLines: faults.length > 0 ? faults : commandResult.lastLines,
    };
  };
}
