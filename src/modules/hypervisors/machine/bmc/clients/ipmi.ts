/** A BMC that speaks IPMI 2.0, through `ipmitool`. Implements the `Bmc` port. The password is never an argument. */

import { execFile } from 'node:child_process';
import { PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Bmc } from '../bmc.ts';

export interface IpmiSettings {
  /** `host` or `host:port`. */
  readonly address: string;
  readonly user: string;
  readonly password: string;
  /** Default: ipmitool's choice. */
  readonly cipherSuite?: number;
}

const NOT_INSTALLED = 'IPMI needs the program ipmitool; install it on the machine that runs Nightshift';
const TIMEOUT_MS = 60_000;
/** Get System GUID. `mc guid` prints it differently in each version of ipmitool. */
const SYSTEM_GUID = ['raw', '0x06', '0x37'];

export function openIpmi({ address, user, password, cipherSuite }: IpmiSettings): Bmc {
  const { hostname, port } = new URL(`ipmi://${address}`);
  const host = hostname.replaceAll(/[[\]]/g, '');
  const login = ['-I', 'lanplus', '-H', host, '-p', port || '623', '-U', user, '-E', '-L', 'OPERATOR'];
  if (cipherSuite !== undefined) login.push('-C', String(cipherSuite));

  return {
    async status(signal) {
      const output = await ipmitool(['chassis', 'power', 'status'], signal);
      const power = /Power is (\w+)/.exec(output)?.[1];
      if (power !== 'on' && power !== 'off')
        throw new PermanentError(`IPMI at ${address} did not report a power state: ${output}`);
      const guid = await ipmitool(SYSTEM_GUID, signal).catch((error: unknown) => {
        // The command is optional.
        if (error instanceof Error && error.message.includes('rsp=0x')) return undefined;
        throw error;
      });
      return { power, uuid: guid?.replaceAll(/\s/g, '') };
    },

    async reset(from, signal) {
      await ipmitool(['chassis', 'power', from === 'on' ? 'reset' : 'on'], signal);
    },
  };

  function ipmitool(command: readonly string[], signal: AbortSignal): Promise<string> {
    const options = { env: { PATH: process.env.PATH, IPMI_PASSWORD: password }, timeout: TIMEOUT_MS, signal };
    return new Promise((resolve, reject) => {
      execFile('ipmitool', [...login, ...command], options, (error, stdout, stderr) => {
        if (error === null) return resolve(stdout.trim());
        if (error.code === 'ENOENT') return reject(new PermanentError(NOT_INSTALLED));
        const failure = `the IPMI command \`${command.join(' ')}\` failed at ${address}`;
        reject(new Error(joinClauses(failure, explainFailure(stderr))));
      });
    });
  }
}

function explainFailure(stderr: string): string {
  if (stderr.includes('Unable to establish'))
    return 'The login failed. Check the address, user, password and cipherSuite';
  return stderr.trim().split('\n').at(-1) || 'no response';
}
