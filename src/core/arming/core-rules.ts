/** What partial arming checks in the core's own members of `ctx`. */

import type { Clients } from '../context.ts';
import type { EngineContext } from '../engine/job.ts';
import type { Host, HostAccess } from '../hosts/host.ts';
import { type Guard, HARMLESS, type MemberRules, withChecks } from './rules.ts';

/** These need the steps of the run, so `bindToArming` replaces them itself. */
export type StepMember = 'step' | 'waitUntil' | 'mail' | 'scheduleMail';

export const ENGINE_RULES: MemberRules<Omit<EngineContext<unknown>, StepMember>> = {
  // A child run has the arming of the run at the top of its tree, and checks its own calls.
  start: HARMLESS,
  call: HARMLESS,
  fork: HARMLESS,
  options: HARMLESS,
  isOptionSet: HARMLESS,
  writtenOptions: HARMLESS,
  runId: HARMLESS,
  trigger: HARMLESS,
  acting: HARMLESS,
  signal: HARMLESS,
  log: HARMLESS,
  now: HARMLESS,
  predates: HARMLESS,
  hasBegun: HARMLESS,
  resumes: HARMLESS,
  lease: HARMLESS,
  shareLease: HARMLESS,
  release: HARMLESS,
  sleep: HARMLESS,
  approval: HARMLESS,
  slot: HARMLESS,
  withdrawMail: HARMLESS,
  note: HARMLESS,
  report: HARMLESS,
  progress: HARMLESS,
};

export const CLIENT_RULES = {
  host: (host, guard) => (name, access) => checkedHost(host(name, access), guard, { name, access }),
  local: ({ machine, host, hostIn, ansibleAccess }, guard): NonNullable<Clients['local']> => ({
    machine,
    host: checkedHost(host, guard),
    hostIn: hostIn && ((workDir) => checkedHost(hostIn(workDir), guard)),
    ansibleAccess,
  }),
  http:
    (http, guard): NonNullable<Clients['http']> =>
    async (call, options) => {
      const method = call.method.toUpperCase();
      if (method !== 'GET' && method !== 'HEAD') await guard.checkCommand(`send a ${method} request`);
      return http(call, options);
    },
  alertmanager: (alertmanager, guard) =>
    withChecks(alertmanager, {
      alerts: HARMLESS,
      expireCommands: HARMLESS,
      silence: () => guard.checkUnplaced('silence alerts'),
      expire: () => guard.checkUnplaced('end a silence'),
    }),
  prometheus: (prometheus) => withChecks(prometheus, { query: HARMLESS }),
  mailbox: (mailbox) => (name) => withChecks(mailbox(name), { read: HARMLESS, watch: HARMLESS }),
  handback: (handback) => withChecks(handback, { write: HARMLESS, read: HARMLESS, clear: HARMLESS }),
  inventory: HARMLESS,
  secret: HARMLESS,
  redact: HARMLESS,
  whyNotSimulated: HARMLESS,
  outputBytes: HARMLESS,
  consoleUrl: HARMLESS,
  operators: HARMLESS,
  lacksMail: HARMLESS,
  letter: HARMLESS,
  hasOwnTemplate: HARMLESS,
  armed: HARMLESS,
  zone: HARMLESS,
  window: HARMLESS,
  optionsOf: HARMLESS,
  scheduleOf: HARMLESS,
  summarizeJobs: HARMLESS,
} satisfies Partial<MemberRules<Clients>>;

/** Without `remote`, it is the daemon's own machine. */
function checkedHost(host: Host, guard: Guard, remote?: { name: string; access?: HostAccess }): Host {
  const act = `run a command on ${remote?.name ?? "the daemon's machine"}`;
  return withChecks(host, { run: () => guard.checkCommand(act, remote) });
}
