/** The last output of a failed command reaches the failure mail, the report and the steps that handle the failure. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { stringify } from 'yaml';
import { Secret } from '../../../src/core/config/secret.ts';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { textRedactor } from '../../../src/core/installation/redact.ts';
import { alertMail } from '../../../src/core/mail/alert-mail.ts';
import { openWorld, type World, workToEnd } from './support/world.ts';

const CAUSE = 'dpkg: error processing package nova-compute (--configure): No space left on device';
const LAST_LINE = 'E: Sub-process /usr/bin/dpkg returned an error code (1)';
const UPGRADE = `printf '10%%\\r50%%\\r100%%\\n'; echo password=hunter22; echo '${CAUSE}' >&2; echo '${LAST_LINE}' >&2; exit 100`;

let world: World;
beforeAll(async () => {
  world = await openWorld();
});
afterAll(() => world.close());

let places = 0;

/** Runs the job on hv1 and hv2, once for each of the options. Returns the mails of the last run. */
async function runJob(job: object, optionsOfRuns: readonly Record<string, string>[] = [{}]) {
  const targets = { from: 'hypervisors', where: { name: ['hv1', 'hv2'] }, pool: 2, maxFailed: '100%' };
  const { engine } = await world.process(
    { job: stringify({ summary: 'Upgrade', targets, ...job }) },
    {
      place: `place${++places}`,
      clients: { redact: textRedactor([new Secret('hunter22')]) },
      alertMail: (alert) =>
        alertMail(alert, { operators: ['ops@example.org'], consoleUrl: 'https://ns.example' }),
    },
  );
  let run: RunRecord | undefined;
  for (const options of optionsOfRuns) {
    world.testBed.sent.length = 0;
    run = await workToEnd(
      engine,
      await engine.create({ job: 'job', options, trigger: { kind: 'cli' }, acting: true }),
    );
    await engine.sendMails();
  }
  const mail = (subject: RegExp) => world.testBed.sent.find((sent) => subject.test(sent.subject))?.text;
  return { run: run!, mail };
}

it('the failure mail and the report quote the last lines once for all hosts, with secrets masked', async () => {
  const { run, mail } = await runJob({
    steps: [{ name: 'up', ssh: ['sh', '-c', UPGRADE] }],
    onError: [{ mail: { to: ['dba@example.org'], template: 'report', subject: 'Report' } }],
  });

  const quote = `Last output of "up" on hv1 and hv2\n> 100%\n> password=[secret]\n> ${CAUSE}\n> ${LAST_LINE}\n`;
  expect(mail(/new failure|has failed/)).toContain(quote);
  expect(mail(/Report/)).toContain(quote);
  expect(JSON.stringify(run)).not.toContain('hunter22');
});

it('the failure mail quotes output with its layout, as text, and links to the page of the run', async () => {
  const script = String.raw`printf '\nNAME\tSIZE\n\n  <b>sda</b>  1G\a\n\n'; exit 1`;
  const { run, mail } = await runJob({ steps: [{ ssh: ['sh', '-c', script] }] });

  expect(mail(/failure|failed/)).toContain('\n> NAME\tSIZE\n>\n>   <b>sda</b>  1G�\n\n');
  const { html } = world.testBed.sent[0]!;
  expect(html).toMatch(/<pre [^>]*monospace[^>]*>NAME\tSIZE\n\n {2}&[^<]*sda[^<]* {2}1G�<\/pre>/);
  expect(html).toMatch(new RegExp(`/runs/${run.id}\\?host=hv[12]#output"[^>]*>Read the output`));
});

it.each([
  ['echo "ERROR: disk full"; echo "rolling back file 1"; echo "rolling back file 2" >&2', 'ERROR: disk full'],
  ['echo "error: first" >&2; echo "error: last" >&2; echo "error: on stdout"', 'error: last'],
  ['echo "0 errors"; echo "the answer was 3"', 'the answer was 3'],
])(
  'the error of a run quotes the last line that looks like one, or else the last line: %s',
  async (script, line) => {
    const { run } = await runJob({ steps: [{ ssh: ['sh', '-c', `${script}; exit 1`] }] });

    expect(run.error?.toLowerCase()).toContain(`exit code 1: ${line.toLowerCase()}`);
  },
);

it('the mail about a further host quotes only that host', async () => {
  const script = 'case "$1" in *"$0"*) echo "the disk of $0 is full"; echo giving up; exit 1;; esac';
  const { mail } = await runJob(
    {
      options: { broken: { type: 'string', default: '' } },
      steps: [{ ssh: ['sh', '-c', script, '{{ target.name }}', '{{ options.broken }}'] }],
    },
    [{ broken: 'hv1' }, { broken: 'hv1 hv2' }],
  );

  expect(mail(/new failure on/)).toContain('> the disk of hv2 is full');
});

it('a mail in onError has both streams and the exit code of each host', async () => {
  const text = '{{ steps.up.exit }}\n{{ steps.up.stdout }}\n{{ steps.up.stderr }}';
  const { mail } = await runJob({
    targets: { from: 'hypervisors', where: { name: 'hv1' } },
    steps: [{ name: 'up', ssh: ['sh', '-c', UPGRADE] }],
    onError: [{ mail: { to: 'operators', subject: 'Upgrade failed', text } }],
  });

  expect(mail(/Upgrade failed/)).toBe(`hv1: 100\nhv1: 100%\npassword=[secret]\nhv1: ${CAUSE}\n${LAST_LINE}`);
});

it('a command in onError gets the last lines, but never an incomplete result as stdout', async () => {
  const save = (output: string) => ({
    ssh: ['sh', '-c', 'cat >"$0"', `${world.dir}/${output}`],
    stdin: `{{ steps.up.${output} }}`,
  });
  const { run } = await runJob({
    targets: { from: 'hypervisors', where: { name: 'hv1' } },
    steps: [{ name: 'up', ssh: ['sh', '-c', UPGRADE] }],
    onError: [save('stderr'), save('failedStdout'), save('stdout')],
  });

  expect(world.lines('stderr')).toEqual([CAUSE, LAST_LINE]);
  expect(world.lines('failedStdout')).toEqual(['100%', 'password=[secret]']);
  expect(world.lines('stdout')).toEqual([]);
  expect(run.notes[0]?.why).toContain('{{ steps.up.stdout }} has no value');
});

it('a command that has disappeared without an exit code shows what it was doing', async () => {
  const script = [
    'echo Waiting for the lock',
    'until grep -qs "for the lock" ~/.nightshift/*/log; do sleep 0.05; done',
    'kill -KILL $PPID',
  ].join('; ');
  const { mail } = await runJob({
    targets: { from: 'hypervisors', where: { name: 'hv1' } },
    steps: [{ ssh: ['sh', '-c', script], effect: 'read', retry: { tries: 2, pause: '1s' } }],
  });

  expect(mail(/failure|failed/)).toContain('> Waiting for the lock\n');
});

/** The address of a service that gives every request this answer. */
async function serviceAnswering(status: number, body: string): Promise<string> {
  const service = createServer((_, response) => response.writeHead(status).end(body));
  await once(service.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => service.close().closeAllConnections());
  return `http://127.0.0.1:${(service.address() as AddressInfo).port}/`;
}

it('the error and the failure mail of a refused request have its reason, with secrets masked', async () => {
  const url = await serviceAnswering(422, '{\n  "error": "hunter22 has expired"\n}');

  const { run, mail } = await runJob({ steps: [{ http: { method: 'POST', url } }] });

  const reason = 'The service answered: { "error": "[secret] has expired" }';
  expect(run.error).toContain(`status was 422. ${reason}`);
  expect(mail(/failure|failed/)?.replaceAll(/\s+/g, ' ')).toContain(reason);
  expect(JSON.stringify(run)).not.toContain('hunter22');
});

it.each([
  [500, {}],
  [200, { body: 'ok' }],
])(
  'later steps get the status %i and the start of the body of a request that expects %j',
  async (status, wanted) => {
    const start = 'x'.repeat(1495);
    const url = await serviceAnswering(status, `${start}hunter22`);
    const text = '{{ steps.bad.status }} {{ steps.bad.failedStdout }} {{ steps.bad.body }}';

    const { run, mail } = await runJob({
      steps: [
        { name: 'bad', http: { url }, expect: wanted, onError: 'continue' },
        { ssh: ['test', '{{ steps.bad.status }}', '=', String(status)] },
        { mail: { to: ['dba@example.org'], subject: 'Answer', text } },
      ],
    });

    expect(run.state).toBe('succeeded');
    expect(mail(/Answer/)).toContain(`${status} ${start}[secr… ${start}[secr…`);
  },
);
