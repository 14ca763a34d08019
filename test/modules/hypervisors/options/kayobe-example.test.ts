/** The example script for Kayobe, against stand-ins for its programs. No real Kayobe has run it. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

const SCRIPT = join(import.meta.dirname, '../../../../config/kayobe/reinstall.sh');

/** As Bifrost's template writes it, which does not mention the setting. */
const DEFAULT_CONF =
  '[DEFAULT]\ndebug = False\n\n[conductor]\nautomated_clean = false\n\n[database]\nconnection = secret\n';
const withSetting = (line: string, before = '[database]') =>
  DEFAULT_CONF.replace(before, `${line}\n${before}`);

/** `ssh` runs its command, so the other programs are those of the hypervisor and of the seed. */
const PROGRAMS = {
  kayobe: 'echo "kayobe $*" >>"$HOME/calls"',
  sleep: ':',
  ssh: 'while [ "$1" = -o ]; do shift 2; done; shift; exec sh -c "$*"',
  sudo: 'exec "$@"',
  hostname: 'echo hv01',
  chmod: ':',
  mkdir: 'case "$*" in *"$HOME"*) exec /bin/mkdir "$@" ;; esac',
  tar: 'case "$*" in -cf*) echo the-keys ;; *) echo "restored $(cat)" >>"$HOME/calls" ;; esac',
  tee: 'echo "restored $(cat)" >>"$HOME/calls"',
  systemctl: `case "$*" in
  poweroff) echo poweroff >>"$HOME/calls"; [ -n "$HAS_WRONG_BMC" ] || : >"$HOME/off"; exit 255 ;;
  "restart $SSH_UNIT") ;;
  *) echo "Unit $2.service not found." >&2; exit 5 ;;
esac`,
  // Unless Ironic is told otherwise, it keeps its recorded state, and switches the machine on again.
  docker: `case "$*" in
  *ironic.conf) printf %s "$IRONIC_CONF" ;;
  *power_state) if [ -e "$HOME/off" ] && [ -z "$FORCES_POWER" ]; then echo 'power off'; else echo 'power on'; fi ;;
  *'virsh list --all --name') [ -z "$LACKS_LIBVIRT" ] && printf '%s\\n' "$DOMAINS" ;;
  *'cat /var/lib/nova/compute_id') printf %s "$COMPUTE_ID" ;;
  inspect*) echo /volumes/nova ;;
  *) exit 1 ;;
esac`,
};

const SITE = {
  COMPUTE_ID: 'the-id',
  SSH_UNIT: 'sshd',
  IRONIC_CONF: withSetting('force_power_state_during_sync = False'),
};

function run(args: readonly string[], env: Record<string, string> = {}) {
  const home = mkdtempSync(join(tmpdir(), 'ns-kayobe-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  mkdirSync(join(home, 'bin'));
  for (const [name, text] of Object.entries(PROGRAMS))
    writeFileSync(join(home, 'bin', name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  writeFileSync(join(home, 'kayobe-settings.sh'), 'SEED=seed.invalid\n');
  writeFileSync(join(home, 'calls'), '');
  const { status } = spawnSync('sh', [SCRIPT, ...args], {
    env: { HOME: home, PATH: `${home}/bin:/usr/bin:/bin`, ...SITE, ...env },
  });
  return { status, calls: readFileSync(join(home, 'calls'), 'utf8').split('\n').filter(Boolean) };
}

it.for([
  ['Rocky', 'sshd'],
  ['Ubuntu 24.04', 'ssh'],
] as const)(
  'limits every call to the host on %s, and restores its keys and its compute_id before Nova starts',
  ([, SSH_UNIT]) => {
    expect(run(['hv01.invalid'], { SSH_UNIT })).toEqual({
      status: 0,
      calls: [
        'poweroff',
        'kayobe overcloud deprovision -e confirm_deprovision=yes --limit hv01',
        'kayobe overcloud provision --limit hv01',
        'kayobe overcloud host configure --limit hv01',
        'restored the-keys',
        'kayobe overcloud host configure --tags ssh-known-host --limit hv01',
        'restored the-id',
        'kayobe overcloud service deploy --kolla-limit hv01 --limit hv01',
      ],
    });
  },
);

it.for([[[]], [['']], [['.invalid']], [['hv01.*']], [['hv01.a,hv02']], [['hv01', 'hv02']], [['compute']]])(
  'never calls Kayobe with the arguments %j',
  ([args]) => {
    expect(run(args!)).toEqual({ status: 1, calls: [] });
  },
);

it.for([
  ['Ironic has its default setting', { IRONIC_CONF: DEFAULT_CONF, FORCES_POWER: 'yes' }],
  [
    'the setting is only a comment',
    { IRONIC_CONF: withSetting('#force_power_state_during_sync = false'), FORCES_POWER: 'yes' },
  ],
  [
    'the setting is in another section',
    { IRONIC_CONF: withSetting('force_power_state_during_sync = false', '[conductor]'), FORCES_POWER: 'yes' },
  ],
  ['the host has a stopped domain', { DOMAINS: 'instance-00000007' }],
  ['libvirt does not answer', { LACKS_LIBVIRT: 'yes' }],
  ['the compute_id cannot be saved', { COMPUTE_ID: '' }],
] as const)('switches nothing off if %s', ([, env]) => {
  expect(run(['hv01.invalid'], env)).toEqual({ status: 1, calls: [] });
});

it('erases nothing if the node in Bifrost stays on', () => {
  expect(run(['hv01.invalid'], { HAS_WRONG_BMC: 'yes' })).toEqual({ status: 1, calls: ['poweroff'] });
});
