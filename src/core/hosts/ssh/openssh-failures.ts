/** Explains why OpenSSH's client could not log in. Its messages are not translated, so they can be recognised. */
import { joinClauses } from '../../../common/text/sentence.ts';
import { toSingleLine } from '../../../common/text/strip-control-chars.ts';
import { type SshEndpoint, SshError } from './ssh-connection.ts';

export const NOT_INSTALLED =
  'the program ssh is not installed, but ssh.config needs it. Install the package openssh-client';

/** The faults that last until an operator acts, each with its remedy. */
const PERMANENT_FAULTS: readonly (readonly [RegExp, string])[] = [
  [
    /Host key verification failed/,
    "The host key is unknown or has changed. Compare it, and add it or its certificate authority to OpenSSH's known_hosts file",
  ],
  [
    /Permission denied \(|Too many authentication failures/,
    'Check that the key, certificate or ticket is valid, and that the host accepts it for this user',
  ],
  [
    /Could not resolve hostname .*: (Name or service not known|No address)/,
    'Correct the name, or give it an address in ssh.addresses or in the file in ssh.config',
  ],
  [/Unable to negotiate|Bad owner or permissions|bad configuration option/, 'Correct the file in ssh.config'],
];
/** The last lines name the cause. A warning about a changed key has a dozen more before them. */
const QUOTED_LINES = 3;

export function explainLoginFailure({ name, user, hint }: SshEndpoint, errorOutput: string): SshError {
  const lines = errorOutput.split('\n').map(toSingleLine).filter(Boolean).slice(-QUOTED_LINES);
  const answer = lines.length === 0 ? 'ssh gave no reason' : `ssh said "${lines.join(' / ')}"`;
  const remedy = PERMANENT_FAULTS.find(([message]) => message.test(errorOutput))?.[1];
  return new SshError(joinClauses(hint, `the login of ${user} to ${name} failed`, answer, remedy), {
    retryable: remedy === undefined,
    code: /timed out/.test(errorOutput) ? 'ETIMEDOUT' : undefined,
    fault: remedy && joinClauses('the login failed', remedy),
  });
}
