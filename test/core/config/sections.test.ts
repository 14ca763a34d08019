/** Single sections are recovered from a configuration with broken YAML, but only where they are unambiguous. */
import { expect, it } from 'vitest';
import { readSections } from '../../../src/core/config/sections.ts';

const WANTED = ['redis', 'stateDir'];
const BROKEN = 'windows: { nightly: {\n';

it.each([
  ['behind the fault', `${BROKEN}stateDir: /state\n`, { stateDir: '/state' }],
  ['before it', `# ours\nredis:\n  url: env:R # its URL\n${BROKEN}`, { redis: { url: 'env:R' } }],
  [
    'behind a quote that is not closed',
    'timezone: "UTC\nredis: { url: /r.sock }',
    { redis: { url: '/r.sock' } },
  ],
  ['in a file for Windows', `\uFEFFstateDir: /state\r\n${BROKEN}`, { stateDir: '/state' }],
  ['nowhere', `${BROKEN}# redis: { url: /r.sock }\n`, {}],
])('reads a section of a broken YAML file %s', (_, text, found) => {
  expect(readSections(text, WANTED)).toMatchObject(found);
});

it.each([
  ['the fault is in it', 'redis: { url: /r.sock\nstateDir: /state'],
  ['it stands there twice', `stateDir: /a\nstateDir: /b\n${BROKEN}`],
  ['it is indented by mistake', `${BROKEN} redis: { url: /r.sock }`],
  ['it lacks its colon', `${BROKEN}redis { url: /r.sock }`],
  ['it refers to another section', `a: &r /r.sock\n${BROKEN}redis: { url: *r }`],
  ['the file is one mapping in braces', '{ stateDir: /state,\nredis: { url: /r.sock }, a: [ }'],
])('does not guess the Redis setting in a broken YAML file when %s', (_, text) => {
  expect(readSections(text, WANTED)).toBeUndefined();
});
