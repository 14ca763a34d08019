/** The probe in a real shell, on what real libvirt has logged. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import {
  guestEndProbe,
  parseGuestEnd,
} from '../../../../../src/modules/hypervisors/machine/probes/guest-end.ts';

const ID = '11111111-2222-3333-4444-555555555555';
const RECORDED = readFileSync(
  new URL('../../../../samples/libvirt/instance-0000001f.log.txt', import.meta.url),
  'utf8',
);
const [POWEROFF = '', SIGKILL = '', SIGTERM = '', SIGSEGV = '', DESTROYED = '', LATER_POWEROFF = ''] =
  RECORDED.split(/^(?=-uuid)/m);
const CONFINED = POWEROFF.replace('18 (libvirtd)', '4194999 (<unknown process>)');

/** The probe believes that it runs as root beside virsh, and reads `logs` in place of libvirt's folder. */
function probe(logs: Record<string, string>) {
  const [bin, folder] = ['ns-bin-', 'ns-logs-'].map((prefix) => mkdtempSync(join(tmpdir(), prefix))) as [
    string,
    string,
  ];
  onTestFinished(() => {
    for (const one of [bin, folder]) rmSync(one, { recursive: true });
  });
  for (const program of ['virsh', 'id'])
    writeFileSync(join(bin, program), '#!/bin/sh\necho 0\n', { mode: 0o755 });
  for (const [name, text] of Object.entries(logs)) writeFileSync(join(folder, name), text);
  const [shell = '', ...args] = guestEndProbe(ID).map((word) =>
    word.replaceAll('/var/log/libvirt/qemu', folder),
  );
  const env = { PATH: `${bin}:${process.env.PATH}` };
  const { status, stdout, stderr } = spawnSync(shell, args, { env, encoding: 'utf8' });
  return { exit: status!, stdout, stderr };
}

it.for([
  ['poweroff in the guest', POWEROFF, 'shut-itself-down'],
  ['SIGKILL', SIGKILL, 'qemu-lost'],
  ['SIGTERM from a shell, which libvirt also calls a shutdown', SIGTERM, 'qemu-lost'],
  ['SIGSEGV', SIGSEGV, 'qemu-lost'],
  ['virsh destroy', DESTROYED, 'unknown'],
  ['a crash and a later poweroff', SIGKILL + LATER_POWEROFF, 'qemu-lost'],
  ['a signal from a process without a name', CONFINED, 'unknown'],
  ['a crash of its host, which leaves no line', `-uuid ${ID} \\\n`, 'unknown'],
] as const)('judges a guest after %s', ([, log, kind]) => {
  const otherGuest = SIGKILL.replace(ID, ID.replace('1', '9'));

  expect(parseGuestEnd(probe({ 'instance-1f.log': log, 'instance-20.log': otherGuest }), 0)).toEqual({
    kind,
  });
});

it('ignores a crash from before the watch', () => {
  const answer = probe({ 'instance-1f.log': SIGKILL + LATER_POWEROFF });

  expect(parseGuestEnd(answer, Date.parse('2027-01-01T01:03:50Z')).kind).toBe('shut-itself-down');
});

it('finds the guest after its log has been rotated', () => {
  const [start = '', ...end] = POWEROFF.split(/^/m);

  expect(parseGuestEnd(probe({ 'instance-1f.log.1': start, 'instance-1f.log': end.join('') }), 0).kind).toBe(
    'shut-itself-down',
  );
});

it('recognises libvirt by its process id if QEMU could not read its name', () => {
  const answer = probe({ 'instance-1f.log': CONFINED });
  const stdout = `${answer.stdout}/proc/4194999/comm:virtqemud\n`;

  expect(parseGuestEnd({ ...answer, stdout }, 0).kind).toBe('shut-itself-down');
});
