/** The example script for Kayobe, against programs that only record their calls. No real Kayobe has run it. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

const SCRIPT = join(import.meta.dirname, '../../../../config/kayobe/reinstall.sh');

const PROGRAMS = {
  kayobe: 'echo "kayobe $*" >>"$HOME/calls"',
  sleep: ':',
  ssh: `case "$*" in
  *'hostname -s') echo hv01 ;;
  *power_state) if [ -e "$HOME/off" ]; then echo 'power off'; else echo 'power on'; fi ;;
  *poweroff) [ -n "$HAS_WRONG_BMC" ] || : >"$HOME/off"; exit 255 ;;
  *'tar -cf'*) echo the-keys ;;
  *'cat /var/lib/nova/compute_id') printf %s "$COMPUTE_ID" ;;
  *inspect*) echo /volumes/nova ;;
  *'-xf -'* | *tee*) echo "restored $(cat)" >>"$HOME/calls" ;;
  *) exit 1 ;;
esac`,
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
    env: { HOME: home, PATH: `${home}/bin:/usr/bin:/bin`, COMPUTE_ID: 'the-id', ...env },
  });
  return { status, calls: readFileSync(join(home, 'calls'), 'utf8').split('\n').filter(Boolean) };
}

it('limits every call to the host, and restores its keys and its compute_id before Nova starts', () => {
  expect(run(['hv01.invalid'])).toEqual({
    status: 0,
    calls: [
      'kayobe overcloud deprovision -e confirm_deprovision=yes --limit hv01',
      'kayobe overcloud provision --limit hv01',
      'kayobe overcloud host configure --limit hv01',
      'restored the-keys',
      'kayobe overcloud host configure --tags ssh-known-host --limit hv01',
      'restored the-id',
      'kayobe overcloud service deploy --kolla-limit hv01 --limit hv01',
    ],
  });
});

it.for([[[]], [['']], [['.invalid']], [['hv01.*']], [['hv01.a,hv02']], [['hv01', 'hv02']], [['compute']]])(
  'never calls Kayobe with the arguments %j',
  ([args]) => {
    expect(run(args!)).toEqual({ status: 1, calls: [] });
  },
);

it.for([
  ['the node in Bifrost stays on', { HAS_WRONG_BMC: 'yes' }],
  ['the compute_id cannot be saved', { COMPUTE_ID: '' }],
] as const)('erases nothing if %s', ([, env]) => {
  expect(run(['hv01.invalid'], env)).toEqual({ status: 1, calls: [] });
});
