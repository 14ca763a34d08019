/** Parsing of `osism` output: started plays, running plays and the lock status. */
import { describe, expect, it } from 'vitest';
import {
  findFaults,
  findPlayState,
  findRunningPlays,
  findTaskId,
  parseLock,
  parseVersions,
} from '../../../src/modules/osism/output.ts';

const PLAY = '11111111-2222-4333-8444-555555555555';
const at = (level: string, text: string) => `2026-11-24 22:41:07 | ${level.padEnd(8)} | ${text}`;

describe('the parser for the output of `osism apply`', () => {
  it.each([
    ['when the play starts', at('INFO', `Task ${PLAY} (nova) was prepared for execution.`)],
    ['when `osism apply` stops waiting', at('INFO', `Task ${PLAY} is still running in background`)],
  ])('finds the task ID of the play %s', (_, line) => {
    expect(findTaskId(['PLAY [Apply role nova] ***', line, 'ok: [compute-1]'])).toBe(PLAY);
  });

  it('finds no task ID in the output of `osism apply` if no play was started', () => {
    expect(
      findTaskId([at('ERROR', 'Tasks are currently locked by kim at 2026-11-24T20:00:00')]),
    ).toBeUndefined();
  });

  it('extracts the Ansible errors from the output of `osism apply`, and shortens them', () => {
    const lines = [
      'TASK [nova : Run it] ***',
      'ok: [compute-1]',
      'fatal: [compute-2]: FAILED! => {"msg": "no space left"}',
      `failed: [compute-3] (item=nova) => ${'x'.repeat(1000)}`,
      'compute-2 : ok=3 changed=0 unreachable=0 failed=1 skipped=0',
    ];
    expect(findFaults(lines)).toEqual([
      'fatal: [compute-2]: FAILED! => {"msg": "no space left"}',
      expect.stringMatching(/^failed: \[compute-3\] \(item=nova\) => x{200,300}…$/),
    ]);
  });
});

it.each([
  ['Tasks are UNLOCKED', null],
  ['Tasks are LOCKED by kim at 2026-11-24T20:00:00', 'kim since 2026-11-24T20:00:00'],
])('the output "%s" of `osism lock status` is parsed as %s', (said, lock) => {
  expect(parseLock(`${at('INFO', said)}\n`, 0)).toBe(lock);
});

it('takes a failed `osism lock status` for no lock only if OSISM does not know the command', () => {
  expect(parseLock("osism: 'lock status' is not an osism command.", 2)).toBeNull();
  expect(() => parseLock('Error 111 connecting to redis:6379.', 1)).toThrow('may be locked');
});

it('the description of an OSISM lock includes its reason, if one was given', () => {
  const said = `${at('INFO', 'Tasks are LOCKED by kim at 2026-11-24T20:00:00')}\n${at('INFO', 'Reason: new disks')}\n`;
  expect(parseLock(said, 0)).toBe('kim since 2026-11-24T20:00:00: "new disks"');
});

describe('a play for which `osism apply` has stopped waiting', () => {
  const line = (result: string) => `{"request_id": "${PLAY}", "role": "nova", "result": "${result}"}\n`;
  const begun = line('started');
  const answer = (exit: number, stdout = '') => ({ exit, stdout, stderr: '' });
  const idle = answer(0, '| Worker | ID |');
  const busy = answer(0, `| Worker | ID |\n| celery@kolla | ${PLAY} |`);

  it.each([
    ['is recognised as successful from the history', idle, answer(0, begun + line('success')), 'success'],
    ['is recognised as failed from the history', idle, answer(0, begun + line('failure')), 'failure'],
    [
      'is recognised as finished if it ended just after the running tasks were listed',
      busy,
      answer(0, begun + line('success')),
      'success',
    ],
    ['is recognised as running from the list of tasks', busy, answer(0, begun), 'runs'],
    [
      'is not judged by a partly written result',
      busy,
      answer(0, `${begun}{"request_id": "${PLAY}", "res`),
      'runs',
    ],
    ['counts as running while it waits for a worker', idle, answer(1), 'runs'],
    ['counts as running while OSISM restarts', answer(1), answer(126), 'runs'],
    ['is recognised as lost if its worker has disappeared', idle, answer(0, begun), 'gone'],
    ['has an unknown state if OSISM keeps no history', idle, answer(2), undefined],
  ])(
    'determines the state of an Ansible play after `osism apply` has exited (the play %s)',
    (_, running, history, state) => {
      expect(findPlayState(PLAY, { running, history })).toBe(state);
    },
  );
});

describe('the parser for running plays', () => {
  const row = (id: string, name: string, args: string) =>
    `| celery@osism | ${id} | osism.tasks.${name} | ACTIVE   | 2026-08-22 02:10:01.500000 | ${args} |`;
  const tasks = [
    '+--------------+------+',
    '| Worker       | ID   | Name | Status   | Start time | Arguments |',
    row('1', 'kolla.run', "['kolla', 'mariadb', ['-e kolla_action=upgrade']]"),
    row('2', 'kolla.run', "['kolla', 'mariadb-backup', ['-e kolla_action=deploy']]"),
    row('3', 'ceph.run', "['ceph.zone-a', 'osds', ['-l', 'node-1']]"),
    row('4', 'ansible.gather_facts', '[]'),
    row('5', 'kolla.run', "('kolla', 'mariadb', [])"),
    row('6', 'reconciler.run', "['mariadb']"),
  ].join('\n');

  it.each([
    ['mariadb', ['1', '5']],
    ['mariadb-backup', ['2']],
    ['ceph-osds', ['3']],
    ['nova', []],
  ])('given the Ansible role %s, finds the running plays %j', (role, plays) => {
    expect(findRunningPlays(role, tasks)).toEqual(plays);
  });
});

it('the installed versions are read from the table that `osism get versions` prints', () => {
  const table = `
+---------------+-----------------+------------------+
| Module        | OSISM version   | Module release   |
|---------------+-----------------+------------------|
| osism-ansible | 9.5.0           |                  |
| ceph-ansible  | 9.5.0           | reef             |
+---------------+-----------------+------------------+`;
  expect(parseVersions(table)).toEqual(['osism-ansible 9.5.0', 'ceph-ansible 9.5.0 (reef)']);
});
