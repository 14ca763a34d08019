/** Bugs in the guards of a retirement: who is restarted and when, what is called ready, and what stays disabled. */
import { mutantsOf } from '../mutant.ts';

const SOURCE = 'src/modules/hypervisors';
const OUTAGE = `${SOURCE}/reboot/maintenance`;
const RULES = ['test/modules/hypervisors/reboot/maintenance/retirement.test.ts'];
const STORIES = ['test/modules/hypervisors/nights/retirement.system.test.ts'];

export const RETIREMENT_GUARDS = [
  ...mutantsOf(`${OUTAGE}/plan/final-moves.ts`, RULES, [
    ['a server is restarted without permission', 'request.stopServers ? placed', 'true ? placed'],
    ['a server is restarted within its notice period', 'request.ignoreLimits || noticeHours === 0', 'true'],
    ['an announced night gets earlier', 'restartAt[server.id] ?? 0', '0'],
    ['a locked server is migrated cold', 'one.ban ?? findColdBan', 'findColdBan'],
    ['a cold migration is tried for ever', 'givenUpCold?.includes(id)', 'false'],
  ]),
  ...mutantsOf(`${SOURCE}/obstacles/servers/drain-policy.ts`, RULES, [
    [
      'a server that has been locked since its notice is restarted',
      "leavesForGood = does === 'stop' &&",
      'leavesForGood =',
    ],
  ]),
  ...mutantsOf(`${OUTAGE}/judge-host.ts`, RULES, [
    ['a host with a domain is called ready', "problem ? 'draining' : 'ready'", "'ready'"],
  ]),
  ...mutantsOf(`${SOURCE}/tables/maintenance-periods.ts`, RULES, [
    ['a retired host returns by itself', '!outage.isFinal && now <', 'now <'],
  ]),
  ...mutantsOf(`${SOURCE}/planner/due-before-retirement.ts`, RULES, [
    ['a host that will be empty is patched', 'at < fate.at + DAY_MS', 'true'],
  ]),
  ...mutantsOf(`${SOURCE}/machine/compute-service/steps/release-host.ts`, STORIES, [
    [
      'a repair enables a retiring host',
      '{ ...host, own, isBootUnchecked }',
      '{ ...host, own, isBootUnchecked, retirement: undefined }',
    ],
  ]),
  ...mutantsOf(`${OUTAGE}/steps/find-booted.ts`, RULES, [
    ['a wrong clock returns a retired host', 'if (isFinal) return [];', ''],
  ]),
  ...mutantsOf(`${OUTAGE}/steps/move-servers.ts`, STORIES, [
    ['a server that a repair has stopped is moved', '(await isLent(ctx, name))', 'false'],
  ]),
  ...mutantsOf(`${SOURCE}/actions/maintenance.ts`, STORIES, [
    ['cancelling a run ends a retirement', '|| isRetirement(row)) return', ') return'],
  ]),
  ...mutantsOf(`${OUTAGE}/steps/inspect-hosts.ts`, STORIES, [
    ['Nova alone says that a host is ready', 'await readData(clients, scope, name, { keeps: [] })', '[]'],
  ]),
];
