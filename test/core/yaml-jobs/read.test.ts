/** Validation of YAML jobs: errors with line and column, and no command that would execute a value as code. */
import { describe, expect, it } from 'vitest';
import { readYamlJob, restoreYamlJob } from '../../../src/core/yaml-jobs/yaml-job.ts';

/** The faults of a text as shown to people, without the file name. */
function faultsIn(text: string): string[] {
  const read = readYamlJob('job', text);
  return 'faults' in read
    ? read.faults.map(({ line, column, path, message }) =>
        [line === undefined ? '' : `${line}:${column}`, path.join('.'), message].filter(Boolean).join(' '),
      )
    : [];
}

/** An otherwise valid job with these steps and further top-level keys. */
function jobWith(steps: string, more = ''): string {
  return `summary: x\ntargets: { from: hypervisors }\n${more}\nsteps:\n${steps}`;
}

describe('invalid YAML jobs', () => {
  it.each([
    ['that is empty', '', ['the file is empty']],
    ['that is not a mapping', '- 1', ['must be a mapping (key: value)']],
    [
      'that is not YAML',
      'summary: [',
      ['1:11 the indentation is wrong, or a bracket before it is not closed'],
    ],
    ['without a summary and without steps', 'steps: []', ['summary is missing', '1:1 steps is empty']],
    [
      'with an unknown key',
      'sumary: x\nsummary: y\nsteps: [{ wait: 1m }]',
      ['1:1 sumary unknown key, did you mean `summary`?'],
    ],
    [
      'with an unknown step type',
      jobWith('  - shh: [true]'),
      ['5:5 steps.0 unknown step, did you mean `ssh`?'],
    ],
    [
      'with a step that has no type',
      jobWith('  - name: rest'),
      [
        '5:5 steps.0 has no step type; a step needs one of these keys: ssh, script, local, copy, ansible, http, wait, approval, mail, job, reboot, drain',
      ],
    ],
    [
      'with a step that has two types',
      jobWith('  - { ssh: [a], wait: 1m }'),
      ['5:5 steps.0 has several types (ssh, wait); a step can have only one'],
    ],
    [
      'with a command as a single string',
      jobWith('  - ssh: systemctl restart x'),
      [
        '5:5 steps.0.ssh must be a list of arguments, as in [systemctl, restart, nova-compute]; commands are not run by a shell',
      ],
    ],
    [
      'with a template without quotes, which would be passed on as a mapping',
      jobWith('  - job: { name: a, options: { by: {{ run.by }} } }'),
      ['5:36 a value that starts with {{ needs quotes around it'],
    ],
    [
      'with an unknown key in a filter',
      'summary: x\nsteps: [ssh: [a]]\ntargets: { from: hosts, where: { tags: web } }',
      ['3:34 targets.where.tags unknown key, did you mean `tag`?'],
    ],
    [
      'with filters that cannot match any host',
      'summary: x\nsteps: [ssh: [a]]\ntargets: { from: hosts, where: { group: "web, db" }, except: { name: ["!a*", "db[12]"] } }',
      [
        '3:34 targets.where.group "web, db" cannot match any host: use a list for several values; wildcards work only in `name`',
        '3:54 targets.except.0.name "db[12]" cannot match any host: use a list for several names; the only wildcard is *',
      ],
    ],
    [
      'with a number as an argument',
      jobWith('  - ssh: [sleep, 3]'),
      ['5:18 steps.0.ssh.1 3 must be a string; put quotes around the value'],
    ],
    [
      'with an unknown effect, and explains the valid effects',
      jobWith('  - { ssh: [a], effect: idempotnt }'),
      [
        '5:17 steps.0.effect "idempotnt" is not one of read, idempotent, verify, once, did you mean `idempotent`? Use read if the step changes nothing, idempotent if repeating it is harmless, verify if a `verify` check shows whether it took effect, or once (the default) if it must never be repeated automatically',
      ],
    ],
    [
      'that retries a step with the effect once',
      jobWith('  - { ssh: [a], retry: { tries: 3 } }'),
      [
        '5:17 steps.0.retry cannot be used with the effect `once`, which is never retried automatically; if repeating the step is harmless, set `effect: idempotent`',
      ],
    ],
    [
      'with the effect verify but no check',
      jobWith('  - { ssh: [a], effect: verify }'),
      [
        '5:17 steps.0.effect is verify, so the step also needs the key `verify` with a check that shows whether it took effect: { ssh: [...], stdout: … }',
      ],
    ],
    [
      'with a check for an idempotent step',
      jobWith('  - { ssh: [a], effect: idempotent, verify: { ssh: [b] } }'),
      [
        '5:37 steps.0.verify can be used only with the effect verify or once; a step with the effect idempotent is repeated without a check',
      ],
    ],
    [
      'with an invalid duration',
      jobWith('  - { wait: { ssh: [a], within: 5 } }'),
      ['5:25 steps.0.wait.within 5 is not a valid duration (30s, 5m, 12h, 7d or 2w)'],
    ],
    [
      'with a wait that is neither a duration nor a check',
      jobWith('  - wait: soon'),
      [
        '5:5 steps.0.wait "soon" is not a valid duration (30s, 5m, 12h, 7d or 2w) or probe: { ssh: [...], stdout: …, within: 5m }',
      ],
    ],
    [
      'with an invalid regular expression',
      jobWith('  - { ssh: [a], expect: { stdout: { matches: "(" } } }'),
      ['5:37 steps.0.expect.stdout.matches "(" is not a valid regular expression'],
    ],
    [
      'with a duplicate name',
      jobWith('  - { ssh: [a], name: go }\n  - { ssh: [b], name: go }'),
      ['6:17 steps.1.name go is already the name of steps[0]'],
    ],
    [
      'with an invalid name',
      jobWith('  - { ssh: [a], name: Go on }'),
      [
        '5:17 steps.0.name "Go on" is not a valid step name (use lower-case letters, digits and hyphens, as in restart-agents)',
      ],
    ],
    [
      'without a hypervisor to run on',
      'summary: x\nsteps:\n  - ssh: [a]',
      ['3:5 steps.0 has no host to run on; add `targets` to the job, or add `on: HOST` to the step'],
    ],
    [
      'with a schedule',
      'summary: x\nschedule: 0 2 * * *\nsteps: [wait: 1s]',
      ['2:1 schedule belongs in the configuration, as jobs.job.schedule'],
    ],
    [
      'with an approval during cleanup',
      `${jobWith('  - ssh: [a]')}\nfinally:\n  - approval: { question: "Sure?", within: 1h }`,
      ['7:5 finally.0.approval is not allowed in `finally`: cleanup steps cannot wait for an approval'],
    ],
    [
      'that starts another job during cleanup',
      `${jobWith('  - ssh: [a]')}\nonError:\n  - job: { name: other }`,
      ['7:5 onError.0.job is not allowed in `onError`: cleanup steps cannot start other jobs'],
    ],
    [
      'that reboots several hypervisors at once',
      jobWith('  - reboot: {}').replace('from: hypervisors', 'from: hypervisors, batch: 2'),
      ['5:5 steps.0 runs on one hypervisor at a time, so `targets.batch` cannot be 2'],
    ],
    [
      'with a secret in it',
      jobWith('  - http: { url: "https://x/", headers: { Authorization: me } }'),
      [
        '5:43 steps.0.http.headers.Authorization is a secret, and job files must not contain secrets; write {{ secrets.NAME }} instead',
      ],
    ],
    [
      'with a template as the host of a URL',
      jobWith(
        '  - http: { url: "https://{{ options.host }}/" }',
        'options: { host: { type: string, required: true } }',
      ),
      [
        '5:13 steps.0.http.url "https://{{ options.host }}/" is not a valid URL: use http://host/… or https://host/… (the only template allowed as the host is {{ target.address }})',
      ],
    ],
    [
      'that declares an option with the name of a built-in option',
      jobWith('  - ssh: [a]', 'options: { outsideWindow: { type: boolean } }'),
      ['3:12 options.outsideWindow is a built-in option of every job; choose another name'],
    ],
    [
      'with an invalid mail address',
      jobWith('  - mail: { to: ops, subject: x, text: y }'),
      ['5:13 steps.0.mail.to must be an email address, `operators` or `owners`'],
    ],
    [
      'with invalid targets, and does not check the filter if `from` is invalid',
      'summary: x\ntargets: { from: routers, where: { aggregat: a }, batch: 0 }\nsteps: [{ ssh: [a] }]',
      [
        '2:12 targets.from "routers" is not one of hypervisors, hosts, servers',
        '2:51 targets.batch 0 is too small: it must be at least 1',
      ],
    ],
  ])('rejects a job %s', (_, text, faults) => {
    expect(faultsIn(text)).toEqual(faults);
  });

  it.each([
    ['{ type: strin }', ['type "strin": unknown type, did you mean `string`?']],
    ['{}', ['needs a `type`, which must be one of string, integer, boolean, enum, list']],
    [
      'text',
      [
        '"text" is not a valid option declaration; write { type: string }, or use another type (integer, boolean, enum, list)',
      ],
    ],
    ['{ type: string, pattern: "(" }', ['pattern "(" is not a valid regular expression']],
    ['{ type: integer, min: 3, default: 1 }', ['default 1 is not a valid value for this option']],
    ['{ type: string, pattern: a+, default: ab }', ['default "ab" is not a valid value for this option']],
    ['{ type: enum, values: [a, b], default: c }', ['default "c" is not a valid value for this option']],
    ['{ type: enum }', ['values is missing']],
    [
      '{ type: boolean, required: true, default: true }',
      ['default would never be used, because the option is required'],
    ],
    ['{ type: boolean, requird: true }', ['requird unknown key, did you mean `required`?']],
  ])('rejects the option declaration %s', (option, faults) => {
    const faultsFound = faultsIn(jobWith('  - ssh: [a]', `options: { it: ${option} }`));

    expect(faultsFound.map((fault) => fault.replace(/^\d+:\d+ options\.it[. ]/, ''))).toEqual(faults);
  });

  it('rejects an invalid option name in a YAML job', () => {
    expect(faultsIn(jobWith('  - ssh: [a]', 'options: { "max moves": { type: integer } }'))).toEqual([
      '3:12 options.max moves "max moves" is not a valid option name (use letters and digits, as in maxMoves)',
    ]);
  });

  const OPTIONS = 'options: { version: { type: string, required: true }, note: { type: string } }';
  it.each([
    ['{{ version }}', 'unknown name, did you mean `options.version`?'],
    ['{{ options.versoin }}', 'unknown name, did you mean `options.version`?'],
    ['{{ options.note }}', 'this option might have no value; make it `required`, or give it a `default`'],
    ['{{ .State }}', 'unknown name; to pass it to a program unchanged, write {{ "{{.State}}" }}'],
  ])('rejects a job that uses the template %s', (template, fault) => {
    expect(faultsIn(jobWith(`  - ssh: [a, '${template}']`, OPTIONS))).toEqual([
      `5:14 steps.0.ssh.1 ${template}: ${fault}`,
    ]);
  });

  it('reports template errors in any part of a job', () => {
    const steps = `
  - { ssh: [a, "{{ options.version"], name: go }
  - { wait: { ssh: [a], within: "{{ options.version }}" } }
  - { ssh: [a], expect: { stdout: { matches: "{{ options.version }}" } } }`;
    const text = jobWith(steps, OPTIONS).replace(
      'from: hypervisors',
      'from: hypervisors, where: { name: "{{ target.name }}" }',
    );

    expect(faultsIn(text)).toEqual([
      '2:40 targets.where.name {{ target.name }}: cannot be used here, because its value is not known until the targets have been selected',
      '6:16 steps.0.ssh.1 contains {{ that is not closed, or a template with braces inside it; to pass braces to a program, write {{ "{{" }}',
      '7:25 steps.1.wait.within templates are not allowed here',
      '8:37 steps.2.expect.stdout.matches templates are not allowed here',
    ]);
  });

  it.each([
    '[sh, -c, "rm {{ options.version }}"]',
    '[sudo, /bin/bash, -ec, "rm {{ options.version }}"]',
    '[bash, -cx, "rm {{ options.version }}"]',
    '[bash, -c, --, "rm {{ options.version }}"]',
    '[env, A=b, python3, -c, "print({{ options.version }})"]',
    '[ssh, elsewhere, rm, "{{ options.version }}"]',
    '[su, nova, -c, "rm {{ options.version }}"]',
  ])('rejects a command that would execute a value as code: %s', (command) => {
    const [fault = '', ...more] = faultsIn(jobWith(`  - ssh: ${command}`, OPTIONS));

    expect(fault).toContain(
      'would execute this argument, including the inserted value, as code; pass the value as a separate argument',
    );
    expect(more).toEqual([]);
  });

  // A pattern that backtracks in cubic time would need hours for this.
  it('rejects unclosed braces without hanging, even if a lot of white space follows them', () => {
    const faults = faultsIn(jobWith(`  - ssh: [a, "{{${' '.repeat(50_000)}"]`));

    expect(faults).toEqual([expect.stringContaining('contains {{ that is not closed')]);
  });

  it('reports all errors of a job in the order in which they appear in the file', () => {
    const lines = faultsIn(
      'summry: x\noptions: { a: { type: strin } }\nsteps:\n  - shh: []\n  - ssh: [a]\n    efect: read\n  - {}\n',
    ).map((fault) => fault.split(' ')[0]);

    expect(lines).toEqual(['summary', '1:1', '2:17', '4:5', '6:5', '7:5']);
  });
});

describe('valid YAML jobs', () => {
  it.each([
    `[sh, -c, 'echo "$1"', sh, "{{ options.version }}"]`,
    '[docker, inspect, -f, \'{{ "{{.State.Running}}" }}\', nova]',
    `[grep, -c, "{{ target.name }}", /etc/hosts]`,
    '[echo, \'{"a":{"b":1}}\']',
  ])('accepts the command %s in a YAML job', (command) => {
    const options = 'options: { version: { type: string, required: true } }';

    expect(faultsIn(jobWith(`  - ssh: ${command}`, options))).toEqual([]);
  });

  it("the stored definition of a job depends on the job's name, but not on the formatting of its file", () => {
    const one = readYamlJob('job', 'summary: x\nsteps:\n  - wait: 1m # a while\n    name: rest\n');
    const two = readYamlJob('job', 'steps: [{ name: rest, wait: 1m }]\nsummary: "x"\n');
    const other = readYamlJob('other', 'summary: x\nsteps: [{ name: rest, wait: 1m }]\n');

    expect(one).toMatchObject({ source: (two as { source: string }).source });
    expect(other).not.toMatchObject({ source: (two as { source: string }).source });
  });

  it('restores a job from its stored definition, unless the format version differs', () => {
    const read = readYamlJob('job', 'summary: Rest a while\nsteps: [{ wait: 1m }]\ntimeout: 2h\n');
    const { source } = read as { source: string };

    expect(restoreYamlJob(source)).toMatchObject({ summary: 'Rest a while', timeoutMs: 7_200_000 });
    expect(() => restoreYamlJob(source.replace('"runbook":1', '"runbook":2'))).toThrow(
      'has format version 2, but this release of Nightshift reads only version 1',
    );
    expect(() => restoreYamlJob(source.replace('wait', 'weit'))).toThrow(
      'steps.0: unknown step, did you mean `wait`?',
    );
  });
});

it.each([
  ['{ ssh: [login, "{{ secrets.a }}"] }', 'would be visible here'],
  ['{ mail: { to: operators, subject: a, text: "{{ secrets.a }}" } }', 'would be visible here'],
  ['{ job: { name: a, options: { env: "{{ secrets.a }}" } } }', 'would be visible here'],
  ['{ ssh: [a], onError: { steps: [{ script: a, args: ["{{ secrets.a }}"] }] } }', 'would be visible here'],
  ['{ http: { url: "http://example.org/", headers: { token: "{{ secrets.a }}" } } }', 'must be an https'],
  ['{ script: "rm {{ target.name }}" }', 'scripts are uploaded unchanged'],
  ['{ local: [sh, -c, "rm {{ steps.first.stdout }}"] }', 'as code'],
  ['{ ansible: { playbook: "{{ steps.first.stdout }}" } }', 'templates are not allowed here'],
  ['{ ssh: [a], env: { "A;B": c } }', 'not a valid variable name'],
  ['{ ssh: ["{{ steps.frist.stdout }}"] }', 'did you mean `first`?'],
  ['{ ssh: ["{{ steps.first.stdot }}"] }', 'did you mean `stdout`?'],
  ['{ name: own, ssh: ["{{ steps.own.stdout }}"] }', 'own has not run yet'],
  ['{ ssh: [a], when: { value: a } }', 'needs exactly one of `is`'],
  ['{ local: [a], onError: { steps: [{ ssh: [b] }] } }', 'has no target'],
  ['{ approval: { question: a, within: 1h, otherwise: "yes", secondPerson: true } }', 'cannot be yes'],
  [
    '{ approval: { question: a, within: 1h, value: { type: string, pattern: "(", default: a } } }',
    'regular expression',
  ],
  ['{ approval: { question: a, within: 1h, value: { type: integer, max: 3, default: 4 } } }', 'at most 3'],
])('rejects the invalid step %s', (step, why) => {
  expect(faultsIn(jobWith(`  - { name: first, ssh: [a] }\n  - ${step}`))).toEqual([
    expect.stringContaining(why),
  ]);
});

it('stores a script file with the job definition, and removes its Windows line endings', () => {
  const read = readYamlJob('job', jobWith('  - script: { file: a.sh }'), () => '\uFEFF#!/bin/sh\r\nid\r\n');
  const source = 'source' in read ? read.source : '';
  expect(source).toContain(JSON.stringify('#!/bin/sh\nid\n'));
  expect(restoreYamlJob(source).summary).toBe('x');
});

it.each(['reboot: {}', 'drain: { reason: a, until: 1h }'])(
  'rejects cloud servers as the targets of the step %s',
  (step) => {
    expect(faultsIn(`summary: x\ntargets: { from: servers }\nsteps: [${step}]`)).toEqual([
      expect.stringContaining('works only on hypervisors'),
    ]);
  },
);
