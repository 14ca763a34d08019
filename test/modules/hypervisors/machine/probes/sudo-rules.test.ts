/** What sudo allows, judged from listings in the format that sudo 1.9.13 prints on Debian 12. */
import { expect, it } from 'vitest';
import { parseSudo } from '../../../../../src/modules/hypervisors/machine/probes/sudo-rules.ts';

const HEAD = String.raw`Matching Defaults entries for nightshift on hv01:
    env_reset, mail_badpass, secure_path=/usr/local/sbin\:/usr/local/bin\:/usr/sbin\:/usr/bin\:/sbin\:/bin, use_pty

User nightshift may run the following commands on hv01:`;

function judge(rules: readonly string[], { user = 1000, permitted = '/usr/bin/systemctl reboot' } = {}) {
  const lines = [`user=${user}`, 'path=/usr/bin/systemctl', `permitted=${permitted}`, HEAD];
  const stdout = [...lines, ...rules.map((rule) => `    ${rule}`)].join('\n');
  return parseSudo(['systemctl', 'reboot'], { exit: 0, stdout, stderr: '' });
}

it.each([
  [true, ['(root) NOPASSWD: /usr/bin/virsh list --name, /usr/bin/systemctl reboot']],
  [true, ['(ALL) NOPASSWD: ALL']],
  [true, ['(ALL : ALL) ALL', '(root) NOPASSWD: /bin/systemctl reboot']],
  [true, ['(ALL : ALL) ALL', '(root) SETENV: NOPASSWD: /usr/bin/systemctl']],
  [false, ['(root) NOPASSWD: /usr/bin/systemctl reboot', '(ALL : ALL) ALL']],
  [false, ['(ALL : ALL) ALL', '(root) NOPASSWD: /usr/bin/virsh list --name']],
  [false, ['(root) NOPASSWD: /usr/bin/virsh list --name, PASSWD: /usr/bin/systemctl *']],
])(
  'decides whether sudo allows a reboot without a password (expected: %s) under the rules %j',
  (isAllowed, rules) => {
    expect(judge(rules)).toEqual({ isAllowed, rule: '/usr/bin/systemctl reboot' });
  },
);

it('requires a sudo rule for every user except root', () => {
  expect(judge([], { permitted: '' }).isAllowed).toBe(false);
  expect(judge([], { permitted: '', user: 0 }).isAllowed).toBe(true);
});
