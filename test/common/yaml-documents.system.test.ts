/** The limits of the YAML parser leave room for a large file. */
import { expect, it } from 'vitest';
import { parseYaml } from '../../src/core/config/yaml.ts';

it('reads an inventory of 15,000 hosts', () => {
  const hosts = Array.from(
    { length: 15_000 },
    (_, n) => `  web${n}: { address: 10.0.0.1, tags: [web, rack${n % 40}] }\n`,
  );

  expect(parseYaml(`hosts:\n${hosts.join('')}`)).toMatchObject({
    faults: [],
    data: { hosts: { web14999: { tags: ['web', 'rack39'] } } },
  });
});
