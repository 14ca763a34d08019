/** The commands of the core that have a handler of their own. */

import { RESUME, RETRY } from '../../actions/index.ts';
import type { CommandList } from '../command-list.ts';

const commands: CommandList = {
  top: [
    {
      usage: 'check-config',
      summary: 'check the configuration and its connections',
      load: async () => (await import('./check-config-command.ts')).defineCheckConfig,
    },
    {
      usage: 'why <subject...>',
      summary: 'explain a hypervisor, CVE, server, owner or release',
      load: async () => (await import('./query-commands.ts')).defineWhy,
    },
    {
      usage: 'runs',
      summary: 'list runs, newest first',
      load: async () => (await import('./runs-command.ts')).defineRuns,
    },
    {
      usage: 'show <run>',
      summary: 'show a run: report, notes, steps, pending decisions',
      load: async () => (await import('./query-commands.ts')).defineShow,
    },
    {
      usage: 'log <run>',
      summary: 'print the log of a run',
      aliases: ['logs'],
      load: async () => (await import('./query-commands.ts')).defineLog,
    },
    {
      usage: 'run <job>',
      summary: 'start a job; a dry run unless --go is given',
      load: async () => (await import('./run-command.ts')).defineRun,
    },
    { ...RESUME, load: async () => (await import('./resume-command.ts')).defineResume },
  ],
  job: [
    {
      usage: 'jobs [job]',
      summary: 'list jobs, or the options of one job',
      afterNoun: 'list',
      load: async () => (await import('./query-commands.ts')).defineJobs,
    },
    {
      usage: 'show-job <job>',
      summary: 'show a job, and which change each of its hosts has',
      afterNoun: 'show',
      load: async () => (await import('./query-commands.ts')).defineShowJob,
    },
    {
      usage: 'schema <kind>',
      summary: 'print the JSON Schema of jobs or of the configuration',
      load: async () => (await import('./schema-command.ts')).defineSchema,
    },
    { ...RETRY, load: async () => (await import('./retry-command.ts')).defineRetry },
    {
      usage: 'hosts [names...]',
      summary: 'list targets, test the connection to them, and confirm host keys',
      load: async () => (await import('./hosts-command.ts')).defineHosts,
    },
  ],
  owner: [
    {
      usage: 'mail',
      summary: 'preview mails to server owners',
      load: async () => (await import('./mail-commands.ts')).defineMail,
    },
  ],
  admin: [
    {
      usage: 'daemon',
      summary: 'run the daemon, which executes runs and serves the API',
      load: async () => (await import('./daemon-commands.ts')).defineDaemon,
    },
    {
      usage: 'reload',
      summary: 'apply a changed configuration and new jobs',
      load: async () => (await import('./daemon-commands.ts')).defineReload,
    },
    {
      usage: 'health',
      summary: 'check whether the daemon on this machine is ready',
      load: async () => (await import('./health-command.ts')).defineHealth,
    },
    {
      usage: 'token <name>',
      summary: 'create a token for the HTTP API',
      load: async () => (await import('./token-command.ts')).defineToken,
    },
    {
      usage: 'test-notification <name>',
      summary: 'send a test message to a notification channel',
      load: async () => (await import('./test-notification-command.ts')).defineTestNotification,
    },
    {
      usage: 'accept-redis',
      summary: 'continue after Redis was flushed, restored or replaced',
      load: async () => (await import('./service-commands.ts')).defineAcceptRedis,
    },
    {
      usage: 'completion <shell>',
      summary: 'print the completion script for bash, zsh or fish',
      load: async () => (await import('./completion-commands.ts')).defineCompletion,
    },
    {
      usage: 'version',
      summary: 'print the version of Nightshift',
      load: async () => (await import('./version-command.ts')).defineVersion,
    },
  ],
};

export default commands;
