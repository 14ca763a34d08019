/** The hand-back files of releases up to 0.2.0 get the last line that names their run. */
import { expect, it } from 'vitest';
import {
  completeFiles,
  type HandbackFile,
} from '../../../../src/migrations/format-2/hypervisors/handback-files.ts';

const since = '2026-11-24T22:30:00.000Z';
const file = (name: string, ...lines: string[]): HandbackFile => ({ path: `/${name}.txt`, lines, since });
const REASON = 'nightshift run~1: maintenance: swap a disk with hv2';
const HOSTS = [
  file('hypervisor-hv1', `# hv1 is disabled: ${REASON}`, 'openstack …'),
  file('hypervisor-hv2', '# hv2 is disabled: nightshift run~2: reboot for a new kernel', 'openstack …'),
];
const STOPPED = file('server', '# hv2 on hv1 was stopped for a reboot', 'openstack server start 7f3a');

function readTrailer(subject: HandbackFile, others: readonly HandbackFile[]): unknown {
  const completed = completeFiles([subject, ...others]).find(({ path }) => path === subject.path);
  return completed && JSON.parse(completed.lines.at(-1)!.replace('# For Nightshift: ', ''));
}

it.for<[string, HandbackFile, object]>([
  ['a disabled hypervisor', HOSTS[0]!, { subject: 'hypervisor hv1', undo: { hold: { reason: REASON } } }],
  [
    'a server that is named like a hypervisor',
    STOPPED,
    { undo: { hypervisor: 'hv1', hold: { id: '7f3a' } } },
  ],
  [
    'any other change to a hypervisor',
    file('noout', '# noout is set for hv1.', 'ceph …'),
    { subject: 'noout' },
  ],
])('names the run in the file for %s', ([, subject, expected]) => {
  expect(readTrailer(subject, HOSTS)).toMatchObject({ run: 'run~1', since, ...expected });
});

it('leaves the run of a file unknown if it mentions no disabled hypervisor', () => {
  expect(readTrailer(file('guards', '# Restarts are refused', 'ssh db1 allow'), HOSTS)).toBeUndefined();
});

it('completes the remaining files after an interruption, and no others', () => {
  const completed = completeFiles([...HOSTS, STOPPED]);

  expect(completeFiles([...completed.slice(0, 2), STOPPED])).toEqual(completed.slice(2));
});
