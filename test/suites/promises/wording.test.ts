/** Simulated people ignore advice that they no longer understand. Some of it is rare, so no story would notice. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../../support/source-fingerprint.js';
import { ADMISSIONS, ADVICE, CLAIMS, readPage } from './wording.ts';

const COMMENT = /\/\*\*.*?\*\/|^ *\/\/ [^\n]*/gms;

const sources = globSync('src/{core,modules}/**/*.ts', { cwd: ROOT }).map((file) =>
  readFileSync(join(ROOT, file), 'utf8').replaceAll(COMMENT, ''),
);

it.for(Object.entries({ ...ADVICE, ...ADMISSIONS }))('the source has the sentence %s', ([, pattern]) => {
  expect(sources.some((source) => source.search(pattern) >= 0)).toBe(true);
});

it.each([
  ['Running again', 'running'],
  ['Started again', 'running'],
  ['Started, but seems not to have booted', 'running'],
  ['May not be working after our maintenance', 'other'],
])('reads the heading "%s" as news of the kind %s', (heading, kind) => {
  expect(sources.some((source) => source.includes(`'${heading}'`))).toBe(true);
  expect(readPage(`<section>vm-1<h3>${heading}</h3></section>`, 0)).toMatchObject([{ server: 'vm-1', kind }]);
});

it.each([
  ['A server was lost.', true],
  ['2 servers went down on hv1.', true],
  ['hv1 crashed on kernel 6.1.0-51.', true],
  ['hv1 does not answer. If the host has not crashed, the stop ends by itself.', false],
  ['hv1 did not respond over SSH. The connection was lost.', false],
])('decides whether "%s" claims harm: %s', (text, isHarm) => {
  expect(CLAIMS.harm.test(text)).toBe(isHarm);
});

it.each([
  ['Add that capacity, or delete, shelve or shrink servers there.', true],
  ['Return that capacity to service, or add or free capacity there.', true],
  ['That helps only this drain.', false],
])('decides whether "%s" names a next step: %s', (text, isStep) => {
  expect(sources.some((source) => source.includes(text))).toBe(true);
  expect([CLAIMS.nextStep.test(text), ADVICE.addCapacity.test(text)]).toEqual([isStep, isStep]);
});
