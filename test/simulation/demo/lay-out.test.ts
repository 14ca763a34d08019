/** Suggested commands fit the terminal's width and still mean the same to a shell. */
import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { layOutSuggestions } from '../../../src/simulation/demo/lay-out.ts';

const SIGHTS = [
  ['what happened', 'npx nightshift --config var/demo/nightshift.yaml runs'],
  ['the api', "curl -H 'Authorization: Bearer demo' http://127.0.0.1:7460/api/v1/runs"],
] as const;

describe('the suggestions', () => {
  it('prints suggested commands next to their labels if there is room', () => {
    expect(layOutSuggestions(SIGHTS, 100)).toEqual([
      '  what happened  npx nightshift --config var/demo/nightshift.yaml runs',
      "  the api        curl -H 'Authorization: Bearer demo' http://127.0.0.1:7460/api/v1/runs",
    ]);
  });

  it.each([40, 60, 80])(
    'wraps a command to a width of %i columns without changing how a shell interprets it',
    (width) => {
      const commands = layOutSuggestions(SIGHTS, width)
        .filter((line) => line.startsWith('    '))
        .join('\n');
      const argumentsIn = (script: string) =>
        spawnSync('sh', ['-c', `curl() { printf '[%s]' "$@"; }; npx() { printf '(%s)' "$@"; }\n${script}`], {
          encoding: 'utf8',
        }).stdout;

      expect(argumentsIn(commands)).toBe(argumentsIn(SIGHTS.map(([, what]) => what).join('\n')));
      expect(argumentsIn(commands)).toContain('[Authorization: Bearer demo]');
    },
  );
});
