/** Probes that are sent together must answer as they do alone. They run in the real shell of this machine. */
import { tmpdir } from 'node:os';
import { expect, it } from 'vitest';
import type { Clients } from '../../../../../src/core/context.ts';
import type { Host } from '../../../../../src/core/hosts/host.ts';
import { localHost } from '../../../../../src/core/hosts/local-host.ts';
import { askingAhead } from '../../../../../src/modules/hypervisors/machine/probes/steps/ask-ahead.ts';

const LIMITS = { timeoutMs: 60_000 };
const PROBES = [
  ['sh', '-c', 'echo "$1"; echo warning >&2', 'quotes', `it's "$HOME" \\n`],
  ['printf', 'no line break'],
  ['sh', '-c', 'printf "\\n\\nblank lines\\n\\n"; exit 3'],
  ['true'],
];
const local = localHost({ cwd: tmpdir(), env: { PATH: process.env.PATH! } });

function open(run: Host['run'] = (argv, options) => local.run(argv, options)) {
  const sent: (readonly string[])[] = [];
  const counting: Host = {
    run(argv, options) {
      sent.push(argv);
      return run(argv, options);
    },
  };
  const { clients, askAhead } = askingAhead({ host: () => counting } as unknown as Clients, 'hv1');
  askAhead(PROBES.slice(1));
  return { host: clients.host('hv1'), sent };
}

async function askEach(host: Host) {
  const answers = [];
  for (const probe of PROBES) answers.push(await host.run(probe, LIMITS));
  return answers;
}

it('gets the answers of all probes with one command', async () => {
  const { host, sent } = open();

  expect(await askEach(host)).toEqual(await askEach(local));
  expect(sent).toHaveLength(1);
});

it('asks again for a probe that is run a second time', async () => {
  const { host, sent } = open();
  await askEach(host);

  await host.run(['true'], LIMITS);

  expect(sent.slice(1)).toEqual([['true']]);
});

it.each([
  ['times out', () => Promise.reject(new Error('timed out'))],
  ['is cut short', async () => ({ exit: 137, stdout: '', stderr: '' })],
])('asks one by one if the joint command %s', async (_, fail) => {
  const { host, sent } = open((argv, options) => (sent.length === 1 ? fail() : local.run(argv, options)));

  expect(await askEach(host)).toEqual(await askEach(local));
  expect(sent.slice(1)).toEqual(PROBES);
});
