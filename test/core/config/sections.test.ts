/** Single sections are recovered from a configuration with broken YAML, but only where they are unambiguous. */
import { expect, it } from 'vitest';
import { readSections } from '../../../src/core/config/sections.ts';

const WANTED = ['redis', 'stateDir'];
const BROKEN = 'windows: { nightly: {\n';

it.each([
  ['finds a section after the syntax error', `${BROKEN}stateDir: /state\n`, { stateDir: '/state' }],
  [
    'finds a section before the syntax error',
    `# ours\nredis:\n  url: env:R # its URL\n${BROKEN}`,
    { redis: { url: 'env:R' } },
  ],
  [
    'finds a section after an unclosed quote',
    'timezone: "UTC\nredis: { url: /r.sock }',
    { redis: { url: '/r.sock' } },
  ],
  [
    'finds a section despite Windows line endings',
    `\uFEFFstateDir: /state\r\n${BROKEN}`,
    { stateDir: '/state' },
  ],
  ['ignores a section that is commented out', `${BROKEN}# redis: { url: /r.sock }\n`, {}],
])('when a YAML file is broken, the reader %s', (_, text, found) => {
  expect(readSections(text, WANTED)).toMatchObject(found);
});

it.each([
  ['the syntax error is in that setting', 'redis: { url: /r.sock\nstateDir: /state'],
  ['it appears twice', `stateDir: /a\nstateDir: /b\n${BROKEN}`],
  ['it is indented by mistake', `${BROKEN} redis: { url: /r.sock }`],
  ['it lacks its colon', `${BROKEN}redis { url: /r.sock }`],
  ['it refers to another section', `a: &r /r.sock\n${BROKEN}redis: { url: *r }`],
  ['the file is one mapping in braces', '{ stateDir: /state,\nredis: { url: /r.sock }, a: [ }'],
])('does not guess the Redis setting in a broken YAML file when %s', (_, text) => {
  expect(readSections(text, WANTED)).toBeUndefined();
});
