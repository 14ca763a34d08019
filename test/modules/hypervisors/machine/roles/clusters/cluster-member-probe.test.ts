/** Health probes for members of Galera, RabbitMQ, etcd and other clustered services. */
import { describe, expect, it } from 'vitest';
import type { KindName } from '../../../../../../src/modules/hypervisors/machine/roles/clusters/cluster-kinds.ts';
import { parseMember } from '../../../../../../src/modules/hypervisors/machine/roles/clusters/cluster-member-probe.ts';

const members = ['ctl1', 'ctl2', 'ctl3'];
const WELL = { leads: false, units: [{ name: 'unit', invocation: 'f00d' }] };

/** Parses the output of a member whose client printed `said`, as MariaDB 10.11, RabbitMQ 3.10 or 4.2, and etcd 3.4 do. */
function look(kind: KindName, said: string, exit = 0) {
  const lines = said.split('\n').map((line) => `kind:${line}\n`);
  const stdout = `names=ctl1\nkind=${exit}\n${lines.join('')}unit=unit active f00d\ntold=\n`;
  return parseMember({ kind, members, units: ['unit'] }, { exit: 0, stdout, stderr: '' });
}

describe('a Galera member', () => {
  const say = (status: string, state: string, size: number, ready = 'ON') =>
    `wsrep_local_state_comment\t${state}\nwsrep_cluster_size\t${size}\nwsrep_cluster_status\t${status}\nwsrep_ready\t${ready}`;

  it.each<[string, string, object]>([
    ['is healthy', say('Primary', 'Synced', 3), {}],
    ['is healthy if another member is down', say('Primary', 'Synced', 2), {}],
    [
      'must stay up while it sends its state to another member',
      say('Primary', 'Donor/Desynced', 3),
      {
        whyUnhealthy: 'the member is in the state Donor/Desynced',
        whyNeeded: 'the member is in the state Donor/Desynced',
      },
    ],
    [
      'is unhealthy without a quorum',
      say('non-Primary', 'Initialized', 1, 'OFF'),
      { whyUnhealthy: 'the member is in the state Initialized, outside the quorum' },
    ],
    [
      'is unhealthy as a cluster of its own',
      say('Primary', 'Synced', 1),
      { whyUnhealthy: 'the member sees only 1 of 3 members' },
    ],
    [
      'is unhealthy if it refuses queries',
      say('Primary', 'Synced', 3, 'OFF'),
      { whyUnhealthy: 'the member is not accepting queries' },
    ],
    ['is unhealthy if it is not a member', '', { whyUnhealthy: 'the member is not running Galera' }],
  ])('reads the health of a Galera cluster member (it %s)', (_, said, health) => {
    expect(look('galera', said)).toEqual({ ...WELL, ...health });
  });

  it('reports a Galera member that does not respond as unhealthy', () => {
    const said =
      "ERROR 2002 (HY000): Can't connect to local server through socket '/run/mysqld/mysqld.sock' (2)";
    expect(look('galera', said, 1).whyUnhealthy).toBe(`the member is not responding: ${said}`);
  });
});

describe('a RabbitMQ member', () => {
  const WHOLE = 'Node rabbit@ctl1 reported no quorum queues with minimum quorum';
  const say = (status: object, critical = WHOLE, exit = 0) => {
    const whole = {
      alarms: [],
      partitions: {},
      running_nodes: ['rabbit@ctl3', 'rabbit@ctl2', 'rabbit@ctl1'],
    };
    return `${JSON.stringify({ ...whole, ...status })}\ncritical_exit=${exit}\n${critical}`;
  };

  it.each<[string, string, object]>([
    ['is healthy', say({}), {}],
    [
      'must stay up if a queue needs it',
      say(
        { running_nodes: ['rabbit@ctl2', 'rabbit@ctl1'] },
        "queue 'notify' in vhost '/' would lose quorum if node rabbit@ctl1 is stopped",
        69,
      ),
      { whyNeeded: "queue 'notify' in vhost '/' would lose quorum if node rabbit@ctl1 is stopped" },
    ],
    [
      'is unhealthy if it sees no other member',
      say({ running_nodes: ['rabbit@ctl1'] }),
      { whyUnhealthy: 'the member sees only 1 of 3 members' },
    ],
    [
      'is unhealthy in a partitioned cluster',
      say({ partitions: { 'rabbit@ctl2': ['rabbit@ctl3'] } }),
      { whyUnhealthy: 'the cluster is partitioned' },
    ],
    [
      'is unhealthy if publishers are blocked',
      say({ alarms: [{ node: 'rabbit@ctl1', resource: 'memory', type: 'resource_limit' }] }),
      { whyUnhealthy: 'a memory or disk alarm is blocking publishers' },
    ],
    [
      'must stay up if somebody has drained it',
      say({}, 'Node rabbit@ctl1 seems to be in maintenance mode, the check does not apply'),
      {
        whyUnhealthy: 'the member is in maintenance mode',
        whyNeeded: 'somebody has put the member into maintenance mode',
      },
    ],
  ])('reads the health of a RabbitMQ cluster member (it %s)', (_, said, health) => {
    expect(look('rabbitmq', said)).toEqual({ ...WELL, ...health });
  });

  it.each([
    [
      'RabbitMQ 4 refuses',
      say({}, "queue 'conductor' in vhost '/' will become unavailable if node r1@localhost stops", 69),
    ],
    ['it refuses in unknown words', say({}, 'not now', 69)],
    ['it refuses without a word', say({}, '', 69)],
    ['the check times out', say({}, 'Error: operation timed out', 75)],
    ['the check is missing from the output', say({}).split('\n')[0]!],
    ['it refuses during an alarm', say({ alarms: [{}] }, 'not now', 69)],
  ])('keeps a RabbitMQ member up if %s', (_, said) => {
    expect(look('rabbitmq', said).whyNeeded).toMatch(/\w/);
  });

  it.each(['', '{', '{"running_nodes":["a","b","c"]}'])(
    'does not take the status %j for a healthy one',
    (status) => {
      expect(look('rabbitmq', `${status}\ncritical_exit=0`).whyUnhealthy).toBeDefined();
    },
  );

  it.each([
    ['active', true],
    ['failed', false],
  ])('if a RabbitMQ member does not answer and its unit is %s, keeps it up: %s', (state, isNeeded) => {
    const stdout = `kind=69\nkind:Error: unable to perform an operation\nunit=unit ${state} 1\ntold=\n`;

    const member = parseMember(
      { kind: 'rabbitmq', members, units: ['unit'] },
      { exit: 0, stdout, stderr: '' },
    );

    expect([member.whyUnhealthy !== undefined, member.whyNeeded !== undefined]).toEqual([true, isNeeded]);
  });

  it('keeps a RabbitMQ member up if a queue needs it for quorum, even if its health check fails', () => {
    const needed = "queue 'notify' in vhost '/' would lose quorum if node rabbit@ctl1 is stopped";
    const lines = say({}, needed, 69).split('\n');
    const stdout = `kind=0\nkind:${lines.join('\nkind:')}\ncheck=1\ncheck:no consumer\ntold=\n`;
    const look = parseMember(
      { kind: 'rabbitmq', members, check: 'true', units: [] },
      { exit: 0, stdout, stderr: '' },
    );
    expect(look).toMatchObject({ whyUnhealthy: 'the health check failed: no consumer', whyNeeded: needed });
  });

  it('reports a stopped RabbitMQ member as unhealthy, with the first line of the error', () => {
    const said =
      "Error: this command requires the 'rabbit' app to be running on the target node. Start it with 'rabbitmqctl start_app'.\nArguments given:\n\t-q cluster_status --formatter json";
    expect(look('rabbitmq', said, 64).whyUnhealthy).toMatch(
      /^the member is not responding: this command requires the 'rabbit' app/,
    );
  });
});

describe('an etcd member', () => {
  const say = (leader: string) =>
    `http://127.0.0.1:2379 is healthy: successfully committed proposal: took = 2.7ms
"ClusterID" : 13945271206743665709
"MemberID" : 3586139404936525485
"Leader" : ${leader}
"IsLearner" : false`;

  it.each<[string, string, object]>([
    ['is healthy', say('7424801986748714316'), {}],
    ['is the leader', say('3586139404936525485'), { leads: true }],
    ['is unhealthy without a leader', say('0'), { whyUnhealthy: expect.any(String) }],
    ['is unhealthy if its client prints something else', 'OK', { whyUnhealthy: expect.any(String) }],
  ])('reads the health of an etcd cluster member (it %s)', (_, said, health) => {
    expect(look('etcd', said)).toEqual({ ...WELL, ...health });
  });

  it('reports an etcd member as unhealthy if it cannot commit, and does not quote its log', () => {
    const said = `{"level":"warn","msg":"retrying of unary invoker failed"}
http://127.0.0.1:2379 is unhealthy: failed to commit proposal: context deadline exceeded
Error: unhealthy cluster`;
    expect(look('etcd', said, 1).whyUnhealthy).toBe(
      'the member is not responding: http://127.0.0.1:2379 is unhealthy: failed to commit proposal: context deadline exceeded',
    );
  });
});

describe('a member of any other service', () => {
  const read = (stdout: string, stderr = '') =>
    parseMember({ members, check: 'true', units: ['web', 'proxy'] }, { exit: 0, stdout, stderr });

  it.each<[string, string, object]>([
    ['is healthy if its check succeeds', 'check=0\ncheck:ok\n', { leads: false }],
    [
      'is unhealthy if its check fails',
      'check=1\ncheck:\ncheck:Error: no backend\n',
      { whyUnhealthy: 'the health check failed: no backend' },
    ],
    ['is unhealthy if its check has not run', '', { whyUnhealthy: 'the health check failed: no output' }],
    ['is the leader if the custom command says so', 'check=0\nleads=0\nleads:10.0.0.1\n', { leads: true }],
  ])('reads the health of a cluster member from custom commands (it %s)', (_, said, health) => {
    expect(read(`${said}unit=web active 1\nunit=proxy active 2\ntold=\n`)).toMatchObject(health);
  });

  it('reports systemd units that are still running outdated code', () => {
    const said =
      'check=0\nunit=web active 1\nreplaced=/usr/lib/libssl.so.3\nunit=proxy active 2\nupdated=\ntold=\n';
    expect(read(said)).toEqual({
      leads: false,
      units: [
        {
          name: 'web',
          invocation: '1',
          why: 'web is still using the old version of /usr/lib/libssl.so.3',
          sign: 'replaced:web:/usr/lib/libssl.so.3',
        },
        { name: 'proxy', invocation: '2', why: 'proxy was updated', sign: 'updated:proxy' },
      ],
    });
  });

  it.each<[string, object]>([
    ['failed', { whyUnhealthy: 'web is failed' }],
    ['inactive', { whyUnhealthy: 'web is inactive', whyNeeded: 'web is inactive' }],
    ['activating', { whyUnhealthy: 'web is activating', whyNeeded: 'web is activating' }],
  ])('reports a cluster member as unhealthy if one of its units is %s', (state, health) => {
    const { units: _, leads: __, ...known } = read(`unit=web ${state} \nunit=proxy active 2\ntold=\n`);
    expect(known).toEqual(health);
  });

  it('reports a cluster member as unhealthy if the output of the probe is incomplete', () => {
    expect(read('check=0\n', 'sudo: a password is required\n')).toEqual({
      units: [],
      whyUnhealthy: 'sudo: a password is required',
      whyNeeded: 'sudo: a password is required',
    });
  });
});
