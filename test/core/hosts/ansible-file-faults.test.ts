/** The causes that are named when Ansible refuses an inventory. */
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { findCauseOfRefusal } from '../../../src/core/hosts/ansible-file-faults.ts';

it.for([
  ['hosts.YAML', 'all:\n  hosts:\n', 'Ansible knows only .yaml'],
  ['hosts.yaml', 'all:\n  hosts:\n    web1:\u00A0{}\n    web2:\n', 'line 3 has a no-break space'],
  ['hosts.yaml', 'all:\n\thosts:\n', 'line 2 is not valid YAML: this line is indented with a tab'],
  ['hosts.yml', '```yaml\nall:\n```\n', 'line 1 is not valid YAML: this line is the fence'],
] as const)('explains %s with %j', async ([name, text, cause]) => {
  using dir = mkdtempDisposableSync(join(tmpdir(), 'nightshift-inventory-'));
  writeFileSync(join(dir.path, name), text);

  expect(await findCauseOfRefusal(join(dir.path, name))).toContain(cause);
});
