/** Rundeck jobs convert to the same YAML jobs from every export format, without passwords or tokens. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { convertJobs } from '../../../src/modules/rundeck/convert-jobs.ts';
import { cronOf } from '../../../src/modules/rundeck/convert-settings.ts';
import { fileOf, importFiles } from '../../../src/modules/rundeck/import-files.ts';
import { readExport } from '../../../src/modules/rundeck/read-export.ts';

const sample = (format: string) =>
  readFileSync(new URL(`../../samples/rundeck/export.${format}`, import.meta.url), 'utf8');
const filesOf = (text: string) => importFiles(convertJobs(readExport('export', text), [], 'site'));
const steps = (...commands: object[]) => ({ sequence: { commands } });
const playbook = (configuration: object) =>
  steps({
    type: 'AnsiblePlaybookWorkflowStep',
    configuration: { 'ansible-playbook-inline': '- {}', ...configuration },
  });

function convert(...jobs: object[]) {
  const usual = {
    name: 'a',
    project: 'site',
    options: [{ name: 'x', required: true }, { name: 'flag' }],
    ...steps({ exec: 'true' }),
  };
  return convertJobs(readExport('export', JSON.stringify(jobs.map((job) => ({ ...usual, ...job })))), [
    'audit-cloud',
  ]);
}

it.each([
  ['a node filter', { nodefilters: { filter: 'tags: db' } }],
  ['a playbook without an inventory', playbook({})],
])('writes a job with %s as a draft unless its project is known', (_, job) => {
  const missing = (project?: string) => [...convert({ ...job, project })[0]!.notes.missing];

  expect(missing()).toEqual([expect.stringContaining('--project')]);
  expect(missing('site')).toEqual([]);
});

it('imports YAML, XML and JSON exports to the same files, without copying passwords or tokens', () => {
  const files = filesOf(sample('yaml'));
  expect(filesOf(sample('xml'))).toEqual(files);
  expect(filesOf(sample('xml').replaceAll('\n', '\r\n'))).toEqual(files);
  expect(filesOf(JSON.stringify(parse(sample('yaml'), { schema: 'failsafe' }), null, '\t'))).toEqual(files);
  expect([...files.values()].join()).not.toContain('not-to-be-copied');
  expect(files.get('import/report.txt')).toContain('no equivalent  the setting loglimit');
});

it.each([
  ['0 0/20 03 ? * 2-6 *', '0-59/20 03 * * mon-fri'],
  ['0 5 1 ? JUL 1,7', '5 1 * jul sun,sat'],
  ['0 0 0 1/10 * ?', '0 0 1-31/10 * *'],
  ['0 0 0 ? * 2/2', '0 0 * * mon-sat/2'],
  ['0 0 0 ? * SAT-SUN', '0 0 * * sat,sun'],
  ['0 0 0 L * ?', '0 0 L * *'],
  ['0 0 0 ? * 6#3', '0 0 * * fri#3'],
  ['0 0 0 ? * 6L', '0 0 * * friL'],
  ['0 0 0 ? * L', '0 0 * * sat'],
  ['0 0 0 15W * ?', undefined],
  ['0 0 0 L-2 * ?', undefined],
  ['0/30 * * ? * *', undefined],
  ['0 0 0 1 1 ? 2030', undefined],
])('converts the Quartz schedule %s to %s', (quartz, cron) => expect(cronOf(quartz)).toBe(cron));

it.each([
  ['web1 db1', { where: { name: ['web1', 'db1'] } }],
  ['db.*', { where: { name: ['db*'] } }],
  ['tags: a, b osFamily: unix', { where: { tag: ['a', 'b'], vars: { osFamily: ['unix'] } } }],
  ['tags:a+b !tags: c !name: d', { where: { tag: ['&a', '&b'] }, except: [{ tag: ['c'] }, { name: ['d'] }] }],
  ['name: ${option.x}', { where: { name: ['{{ options.x }}'] } }],
])('converts the Rundeck node filter %s', (filter, targets) => {
  expect(convert({ nodefilters: { filter } })[0]!.definition).toHaveProperty('targets', {
    from: 'hosts',
    shared: true,
    ...targets,
    where: { inventory: 'site', ...targets.where },
  });
});

it.each([
  ['rm -r /srv/${option.x}', { local: ['rm', '-r', '/srv/{{ options.x }}'] }],
  [
    'ls ${option.x} | wc',
    { script: { text: 'ls "${RD_OPTION_X?}" | wc' }, env: { RD_OPTION_X: '{{ options.x }}' } },
  ],
  ['ls ${option.flag}', { script: { text: 'ls ${RD_OPTION_FLAG:+"$RD_OPTION_FLAG"}' } }],
  ['pkill -f worker', { local: ['pkill', '-f', 'worker'] }],
  ['cd /srv', { script: { text: 'cd /srv' } }],
])('converts the Rundeck command %s', (exec, step) => {
  expect(convert(steps({ exec }))[0]).toMatchObject({
    definition: { steps: [step] },
    notes: { missing: new Set() },
  });
});

it.each([
  [{ nodefilters: { filter: 'web[1-3]' } }, '"name: web[1-3]" has no equivalent'],
  [{ nodefilters: { filter: 'tags: a+b,c' } }, '"tags: a+b" has no equivalent'],
  [{ nodefilters: { filter: 'tags: prod !name: db..' } }, 'matched any character'],
  [
    steps({ script: 'ls "$@"', args: '~/dumps', scriptInterpreter: 'sudo' }),
    'arguments contain the shell syntax ~',
  ],
  [steps({ script: 'ls "$@"', args: '* >list' }), 'arguments contain the shell syntax >'],
  [
    steps({ script: 'id', scriptInterpreter: 'cd /srv && bash' }),
    'rewrite it with the keys `sudo` and `interpreter`',
  ],
  [
    steps({ script: 'id', scriptInterpreter: 'bash <', args: 'a' }),
    'rewrite it with the keys `sudo` and `interpreter`',
  ],
  [{ nodefilters: { filter: 'web1 db.*' } }, 'because it is one of several values'],
  [steps({ script: 'echo $RD_RESULT_REASON' }), 'result.reason'],
  [steps({ script: '#!/usr/bin/perl\nprint "@option.x@"' }), 'RD_OPTION_X'],
  [steps({ script: '#!/usr/bin/python3\nprint("@option.x@"\n  "b")' }), 'RD_OPTION_X'],
  [steps({ script: '#!/usr/bin/python3\nprint(f"{@option.x@}")' }), 'RD_OPTION_X'],
  [playbook({ 'ansible-playbook-inline': '- when: ${option.x} == 1' }), 'into an expression'],
  [playbook({ 'ansible-playbook-inline': '- name: "{{ ${option.x} }}"' }), 'into an expression'],
  [playbook({ 'ansible-extra-vars': 'a: "{{ b }}"' }), 'contain Jinja'],
  [playbook({ 'ansible-extra-param': '--limit web' }), 'the ansible-playbook argument --limit'],
  [steps({ script: 'exec sudo bash "$0"\nrm -r /srv/@option.x@' }), 'restarts itself with sudo'],
  [steps({ exec: 'echo @option.x@' }), 'only in scripts'],
  [steps({ exec: 'echo {1..${option.x}}' }), 'RD_OPTION_X'],
  [steps({ script: '#!/bin/zsh\nls @option.x@' }), 'RD_OPTION_X'],
  [{ project: undefined, ...steps({ exec: 'echo ${job.project}' }) }, 'run the import again with --project'],
  [{ nodefilters: 'web1' }, 'node filter'],
  [
    { nodefilters: { filter: '.* !name: ${option.x}' }, options: [{ name: 'x', value: 'db.*' }] },
    'the value "db.*" of the option x is not a single name',
  ],
  [
    { nodefilters: { filter: '${option.x}' }, options: [{ name: 'x', values: ['web1', 'tags: db'] }] },
    'the value "tags: db"',
  ],
  [{ nodefilters: { filter: 'tags: a !name: b', excludeprecedence: false } }, 'inclusions and exclusions'],
  [steps({ exec: '(Get-Item C:).Name' }), 'is written for Windows'],
  [steps({ script: '# check\nGet-Service spooler' }), 'is written for Windows'],
  [
    { options: [{ name: 'db', enforced: true, valuesUrl: 'https://cmdb.example.org/dbs' }] },
    'now accepts any value',
  ],
  [{ orchestrator: { type: 'subset' } }, 'orchestrator subset'],
  [steps({ type: 'jira' }), 'step 1: the plugin jira'],
  [steps({ exec: 'true', runner: 'edge' }), 'no equivalent for runner'],
  [steps({ exec: 'echo ${data.id}' }), 'data.id'],
  [steps({ script: 'echo $RD_GLOBALS_URL' }), 'globals.url'],
  [steps({ script: '#!/usr/bin/python3\nos.@option.x@()' }), 'RD_OPTION_X'],
  [steps({ scriptfile: '/opt/a.sh' }), 'does not contain /opt/a.sh'],
  [steps({ jobref: { name: 'b' } }), 'b, which is not in the export'],
  [steps({ jobref: { name: 'a', importOptions: true } }), 'calls itself'],
  [steps(), 'steps'],
])('imports the Rundeck job %j only as a draft, and gives the reason: %s', (given, why) => {
  const [job] = convert(given);
  expect(fileOf(job!)).toBe('a.yaml.draft');
  expect([...job!.notes.missing]).toEqual([expect.stringContaining(why)]);
});

it.each([
  [{ nodefilters: { filter: '!tags: a !name: b' } }, 'only nodes that matched all exclusions'],
  [
    { nodefilters: { filter: '${option.x}', excludeprecedence: true } },
    'option x now takes a single name or tag',
  ],
  [
    {
      nodefilters: { filter: '.*' },
      sequence: { keepgoing: true, strategy: 'sequential', commands: [{ exec: 'a' }, { exec: 'b' }] },
    },
    'skipped that step on the remaining nodes',
  ],
  [steps({ exec: 'rd keys get -p keys/db' }), 'seems to call Rundeck itself'],
])('converts the Rundeck job %j, and asks the user to review it: %s', (given, why) => {
  const [job] = convert(given);
  expect(job!.notes).toMatchObject({ missing: new Set(), noEquivalent: new Set() });
  expect([...job!.notes.decisions]).toContainEqual(expect.stringContaining(why));
});

it('keeps a default value as a single argument if it had shell quotes', () => {
  const script = 'ls @option.x@ "@option.x@"';
  expect(
    convert({ options: [{ name: 'x', value: '"a b"' }], ...steps({ script }) })[0]!.definition,
  ).toMatchObject({
    options: { x: { default: 'a b' } },
    steps: [{ script: { text: 'ls "${RD_OPTION_X?}" "${RD_OPTION_X?}"' } }],
  });
});

it('names an imported step after the first words of its description', () => {
  const step = { exec: 'true', description: 'Loop through the given users and add them to the project' };
  expect(convert(steps(step, step))[0]!.definition).toMatchObject({
    steps: [{ name: 'loop-through-the-given-users-and' }, { name: 'loop-through-the-given-users-and2' }],
  });
});

it.each([
  [{}, { overlap: 'refuse' }],
  [{ sequence: { keepgoing: true, commands: [{ exec: 'false' }] } }, { keepGoing: true }],
  [
    {
      nodefilters: {
        filter: '.*',
        dispatch: { threadcount: 4, keepgoing: true, successOnEmptyNodeFilter: true },
      },
      nodesSelectedByDefault: false,
    },
    { mayDoNothing: true, targets: { pool: 4, maxFailed: '100%', mustChoose: true } },
  ],
  [
    {
      nodefilters: { filter: '.*' },
      sequence: { strategy: 'sequential', commands: [{ exec: 'a' }, { exec: 'b' }] },
    },
    { targets: { stepByStep: true } },
  ],
  [
    { name: 'DB_Backup', ...steps({ exec: 'echo /backup/${job.name}' }) },
    { steps: [{ local: ['echo', '/backup/DB_Backup'] }] },
  ],
  [
    {
      options: [{ name: 'pw', secure: true, valueExposed: true }],
      ...steps({ script: 'echo @secureOption.pw@' }),
    },
    { steps: [{ env: { RD_SECUREOPTION_PW: '{{ secrets.pw }}' } }] },
  ],
  [
    steps({
      type: 'edu.ohio.ais.rundeck.HttpWorkflowStepPlugin',
      configuration: { remoteUrl: 'https://example.org/${option.x}', method: 'POST', authentication: 'None' },
    }),
    { steps: [{ http: { method: 'POST', url: 'https://example.org/{{ options.x }}' } }] },
  ],
  [
    {
      nodefilters: { filter: '.*' },
      ...steps({ type: 'copyfile', configuration: { sourcePath: '/srv/motd', destinationPath: '/etc/' } }),
    },
    { steps: [{ copy: { from: '/srv/motd', to: '/etc/motd' } }] },
  ],
  [
    steps({
      type: 'AnsiblePlaybookInlineWorkflowStep',
      configuration: { 'ansible-playbook-inline': '- hosts: "{{ a }}"' },
    }),
    { steps: [{ ansible: { text: '- hosts: "{{ a }}"' } }] },
  ],
  [
    steps({ type: 'nixy-local-workflow-step', configuration: { script: '#!/bin/sh\necho ${option.x}' } }),
    { steps: [{ script: { text: '#!/bin/sh\necho ${RD_OPTION_X?}', local: true } }] },
  ],
  [
    steps({
      type: 'edu.ohio.ais.rundeck.HttpWorkflowStepPlugin',
      configuration: { remoteUrl: 'https://example.org/', headers: '{"X-Release": "${option.x}"}' },
    }),
    { steps: [{ http: { headers: { 'X-Release': '{{ options.x }}' } } }] },
  ],
  [
    playbook({ 'ansible-playbook-inline': '- hosts: ${option.x} # all' }),
    { steps: [{ ansible: { text: '- hosts: "{{ rd_option_x }}" # all' } }] },
  ],
  [playbook({}), { steps: [{ ansible: { limit: 'localhost' } }] }],
  [
    playbook({
      'ansible-disable-limit': true,
      'ansible-extra-vars': 'release: ${option.x}\nforce: yes',
      'ansible-extra-param': '-vv --tags=a,b -e "c=1 d=${option.x}"',
      'ansible-become-user': 'app',
    }),
    {
      steps: [
        {
          ansible: {
            limit: 'all,localhost',
            tags: ['a', 'b'],
            vars: { release: '{{ options.x }}', force: true, c: '1', d: '{{ options.x }}' },
          },
          env: { ANSIBLE_BECOME_USER: 'app' },
        },
      ],
    },
  ],
  [
    steps({ type: 'nixy-waitfor-sleep', configuration: { interval: '2m', cycles: 5 } }),
    { steps: [{ wait: '10m' }] },
  ],
  [
    steps({ type: 'nixy-file-not-exists', configuration: { file: '/run/lock' } }),
    { steps: [{ script: { text: 'test ! -f /run/lock' } }] },
  ],
  [
    steps({ exec: 'false', errorhandler: { exec: 'logger ${result.message}' } }),
    { steps: [{ onError: { steps: [{ local: ['logger', '{{ steps.step-1.error }}'] }] } }] },
  ],
  [
    { nodefilters: { filter: '.*' }, ...steps({ exec: 'echo ${node.os-family}' }) },
    { steps: [{ ssh: ['echo', '{{ target.vars.osFamily }}'] }] },
  ],
  [
    steps({ script: 'id', scriptInterpreter: 'sudo /bin/bash <', passSecureInput: false }),
    { steps: [{ script: { interpreter: ['/bin/bash'] }, sudo: true }] },
  ],
  [
    {
      nodefilters: { filter: '.*' },
      ...steps({
        type: 'nixy-waitfor-file-exists',
        configuration: { file: '/run/a', interval: 5, maxtry: 3 },
      }),
    },
    { steps: [{ wait: { ssh: ['test', '-f', '/run/a'], every: '5s', within: '15s' } }] },
  ],
])('preserves the behaviour of the Rundeck settings %j', (given, definition) => {
  expect(convert(given)[0]).toMatchObject({ definition, notes: { missing: new Set() } });
});

it('passes the last value that a step printed as data to later steps', () => {
  const plugins = { LogFilter: [{ type: 'key-value-data' }] };
  const [job] = convert(steps({ exec: 'report', plugins }, { exec: 'echo ${data.id}' }));
  const [first, second] = (job!.definition as { steps: { capture: { dataId: string } }[] }).steps;

  expect(
    RegExp(first!.capture.dataId, 'mu').exec(
      'RUNDECK:DATA:id=1\nRUNDECK:DATA: id = 2\nRUNDECK:DATA:uid=3\n',
    )?.[1],
  ).toBe('2');
  expect(second).toMatchObject({ local: ['echo', '{{ steps.step-1.dataId }}'] });
});

it.each([
  [{ regex: '^(.*)$' }, 'web1\n', 'web1'],
  [{ regex: 'v(\\d+)', matchSubstrings: true }, 'v1\nis v22 now\n', '22'],
])('converts the log filter %j to a capture that reads the output %j', (config, output, value) => {
  const plugins = { LogFilter: [{ type: 'key-value-data', config: { name: 'id', ...config } }] };
  const [job] = convert(steps({ exec: 'report', plugins }, { exec: 'echo ${data.id}' }));
  const [first] = (job!.definition as { steps: { capture: { dataId: string } }[] }).steps;

  expect(RegExp(first!.capture.dataId, 'mu').exec(output)?.[1]).toBe(value);
});

it("runs a referenced Rundeck job only on the current host if the reference uses the intersection of both jobs' nodes", () => {
  const nodefilters = { filter: '.*' };
  const jobref = {
    name: 'b',
    args: '-x 1',
    nodeStep: true,
    nodefilters: { dispatch: { nodeIntersect: true } },
  };

  expect(
    convert({ nodefilters, ...steps({ jobref }) }, { name: 'b', nodefilters, nodesSelectedByDefault: false }),
  ).toMatchObject([
    {
      definition: { steps: [{ job: { name: 'b', options: { onlyHosts: ['{{ target.name }}'] } } }] },
      notes: { missing: new Set() },
    },
    { name: 'b' },
  ]);
});

it('imports no schedule for a job with a required option, because the configuration would be invalid', () => {
  const job = { schedule: { crontab: '0 0 3 * * ?' }, options: [{ name: 'disk', required: true }] };
  expect(convert(job)[0]!.schedule).toBeUndefined();
});

it('ignores the weekday of a schedule that has a day of the month, as Rundeck does', () => {
  const schedule = { time: { hour: 3 }, dayofmonth: { day: '*' }, weekday: { day: 'MON' } };
  expect(convert({ schedule, options: [] })[0]!.schedule).toBe('0 3 * * *');
});

it('an imported job runs no later step on any host after a failure, if the Rundeck job would have stopped after the failed step', () => {
  const [job] = convert({
    nodefilters: { filter: '.*', dispatch: { keepgoing: true } },
    sequence: { strategy: 'sequential', commands: [{ exec: 'a' }, { exec: 'b' }] },
  });
  expect(job!.definition).not.toHaveProperty('targets.maxFailed');
  expect([...job!.notes.decisions]).toContainEqual(expect.stringContaining('no more hosts are started'));
});

it('calls a copy of an imported job if the Rundeck job reference overrides its node filter', () => {
  const nodefilters = { filter: 'tags: db name: ${option.x}', dispatch: { threadcount: 3 } };
  const reference = { jobref: { name: 'b', args: '-x 1', nodefilters } };
  const [caller, callee, ...copies] = convert(steps(reference, reference), {
    name: 'b',
    uuid: 'id-of-b',
    schedule: { crontab: '0 0 3 * * ?' },
  });
  const call = { job: { name: 'b-called', options: { x: '1', callerOptionX: '{{ options.x }}' } } };

  expect(caller).toMatchObject({ definition: { steps: [call, call] }, notes: { missing: new Set() } });
  expect(callee!.definition).not.toHaveProperty('targets');
  expect(copies).toMatchObject([
    {
      name: 'b-called',
      id: undefined,
      schedule: undefined,
      definition: {
        targets: { where: { tag: ['db'], name: ['{{ options.callerOptionX }}'] }, pool: 3 },
        steps: [{ ssh: ['true'] }],
      },
    },
  ]);
});

it('imports a Rundeck job as a draft if it calls a disabled job', () => {
  const [caller] = convert(steps({ jobref: { name: 'b', args: '-x 1' } }), {
    name: 'b',
    executionEnabled: false,
  });
  expect([...caller!.notes.missing]).toEqual([
    expect.stringContaining('b was disabled, so Rundeck skipped this step'),
  ]);
});

it('imports a Rundeck job as a draft if it calls another draft', () => {
  const jobs = convert(steps({ jobref: { name: 'b', args: '-x 1' } }), {
    name: 'b',
    ...steps({ type: 'jira' }),
  });
  expect(jobs.map(fileOf)).toEqual(['a.yaml.draft', 'b.yaml.draft']);
});

it('gives each imported job a valid, unique name', () => {
  const jobs = convert(
    { group: 'db' },
    { group: 'web' },
    { name: 'Audit Cloud' },
    { name: '../01' },
    { name: '备份' },
    { name: 'Очистка логов' },
    { name: '🚀' },
  );
  expect(jobs.map(({ name }) => name)).toEqual([
    'db-a',
    'web-a',
    'audit-cloud2',
    'job-01',
    'bei-fen',
    'ochistka-logov',
    'job',
  ]);
});

it.each([
  ['', 'contains no job'],
  ['<joblist><job></joblist>', 'line 1: not valid XML'],
  ['[{"name": "a"', 'not valid YAML or JSON'],
  ['summary: one of ours', 'not a Rundeck job'],
])('rejects the invalid Rundeck export %j', (text, why) =>
  expect(() => readExport('export', text)).toThrow(why),
);

it('keeps the jobs of two projects apart: their names, hosts, working directories and references', () => {
  const jobs = convert(
    ...['staging', 'production'].flatMap((project) => [
      { project, name: 'reset', nodefilters: { filter: 'tags: db' } },
      { project, name: 'nightly', ...steps({ exec: 'date' }, { jobref: { name: 'reset', args: '-x 1' } }) },
    ]),
  );

  expect(jobs).toMatchObject(
    ['staging', 'production'].flatMap((project) => [
      { name: `${project}-reset`, definition: { targets: { where: { inventory: project, tag: ['db'] } } } },
      { definition: { workDir: project, steps: [{}, { job: { name: `${project}-reset` } }] } },
    ]),
  );
  expect(parse(importFiles(jobs).get('import/settings.yaml')!)).toHaveProperty('rundeck.jobs.staging-reset', {
    job: 'staging-reset',
    name: 'reset',
    project: 'staging',
  });
});
