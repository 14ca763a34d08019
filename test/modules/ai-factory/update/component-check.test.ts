/** Automatic checks from the downtime matrix, and when they pass. */
import { describe, expect, it } from 'vitest';
import {
  type ComponentCheck,
  readCheck,
  whyFailed,
} from '../../../../src/modules/ai-factory/update/component-check.ts';

it.each<[string, ComponentCheck]>([
  ['platform-setup.sh --check', { by: 'setup', argv: ['platform-setup.sh', '--check'] }],
  ['openstack endpoint list', { by: 'look', argv: ['openstack', 'endpoint', 'list'] }],
  [
    'kubectl get pods -A: each is Running or Completed',
    { by: 'look', argv: ['kubectl', 'get', 'pods', '-A'], each: ['Running', 'Completed'] },
  ],
  ...[
    'the new images are in that list',
    '/etc/os-release and uname -r are those of the release notes',
    'rm -rf /: each is gone',
  ].map((words): [string, ComponentCheck] => [words, { by: 'person', words }]),
])('parses the component check "%s"', (words, check) => {
  expect(readCheck(words)).toEqual(check);
});

describe('checking the output of a list command', () => {
  const pods = (...rows: readonly string[]) =>
    [
      'NAMESPACE      NAME           READY   STATUS             RESTARTS        AGE',
      ...rows.map((row) => `iaas-console   ${row}   20d`),
      '',
    ].join('\n');
  const check = readCheck('kubectl get pods -A: each is Running or Completed');
  const why = (stdout: string, exit = 0, stderr = '') =>
    whyFailed(check as Extract<ComponentCheck, { by: 'look' }>, { exit, stdout, stderr });

  it('a component check passes if every row of the command output has an allowed status', () => {
    expect(
      why(
        pods('api-x2     2/2     Running            1 (3d ago)', 'migrate    0/1     Completed          0'),
      ),
    ).toBe(undefined);
  });

  it.each([
    [
      'reports rows with a status that is not allowed',
      pods('api-x2     2/2     Running            0', 'api-x3     0/2     CrashLoopBackOff   9 (10s ago)'),
      '`kubectl get pods -A`: iaas-console/api-x3 is CrashLoopBackOff',
    ],
    [
      'fails while a running pod is not ready',
      pods('api-x2     1/2     Running            0'),
      '`kubectl get pods -A`: iaas-console/api-x2 is Running, 1/2 ready',
    ],
    ['fails if the list is empty', '', '`kubectl get pods -A` returned an empty list'],
    [
      'fails without a status column',
      'NAME\napi\n',
      'the output of `kubectl get pods -A` has no STATUS column',
    ],
  ])("evaluates the resource list that a component's health check prints (%s)", (_, stdout, wanted) => {
    expect(why(stdout)).toBe(wanted);
  });

  it('reports the error output if the check command fails', () => {
    expect(why('', 1, 'E1124 memcache.go\nThe connection to the server was refused\n')).toBe(
      '`kubectl get pods -A` failed with exit code 1: The connection to the server was refused',
    );
  });
});
