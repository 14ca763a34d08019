/** Step type `ansible`: runs a playbook on the daemon's machine with the site's SSH settings, or on a control node. */
import { z } from 'zod';
import type { Json } from '../../engine/job.ts';
import type { CommandResult } from '../../hosts/host.ts';
import type { Upload, UploadArgument } from '../command-input.ts';
import { Argument } from '../schemas.ts';
import { fill, fillString } from '../template.ts';
import { CommandStepKeys, checkCommandStep, commandAction, On } from './command-step.ts';
import { type StepContext, stepType, YamlStepFailure } from './step-type.ts';

const Word = z.string().min(1);
const Step = z
  .strictObject({
    ansible: z
      .strictObject({
        playbook: Word.optional().describe('The path of the Ansible playbook'),
        text: Argument.min(1)
          .optional()
          .describe(
            'An inline Ansible playbook, as an alternative to a playbook file. Expressions in double braces are evaluated by Ansible as Jinja, not by Nightshift',
          ),
        inventory: Word.optional().describe(
          'An Ansible inventory to use for this playbook instead of the configured inventories',
        ),
        inventories: z
          .array(z.string())
          .min(1)
          .optional()
          .describe(
            'The names of the configured inventories whose hosts the playbook may see. The default is all of them',
          ),
        limit: Word.optional().describe(
          'An Ansible host pattern. If set, the playbook runs once for these hosts instead of once per target',
        ),
        tags: z.array(Word).min(1).optional().describe('Run only the Ansible tasks with these tags'),
        skipTags: z.array(Word).min(1).optional().describe('Skip the Ansible tasks with these tags'),
        vars: z
          .record(z.string(), z.json())
          .default({})
          .describe(
            'Extra variables for the Ansible playbook. They may contain secrets. Jinja expressions in their values are not evaluated',
          ),
        become: z
          .boolean()
          .default(false)
          .describe('Whether to run the Ansible playbook with privilege escalation (--become)'),
        check: z
          .boolean()
          .default(false)
          .describe('Whether to run the Ansible playbook in check mode (--check)'),
      })
      .refine(({ playbook, text }) => (playbook === undefined) !== (text === undefined), {
        error: 'needs either `playbook` or `text`',
      })
      .describe(
        "Runs an Ansible playbook on the daemon's machine, or on the control node that the key `on` names",
      ),
    on: On,
    ...CommandStepKeys,
  })
  .superRefine(checkCommandStep);

const ENVIRONMENT = {
  ANSIBLE_HOST_KEY_CHECKING: 'true',
  ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED: 'true',
  ANSIBLE_NOCOLOR: 'true',
};
const MAX_FAILURE_LENGTH = 400;

export const ansible = stepType({
  schema: Step,
  read(step) {
    const { playbook, inventory, limit, tags, skipTags, vars, become, check } = step.ansible;
    const flags = Object.entries({
      inventory,
      limit,
      tags: tags?.join(','),
      'skip-tags': skipTags?.join(','),
    });
    const words = [
      'ansible-playbook',
      ...(playbook === undefined ? [] : [playbook]),
      ...flags.flatMap(([flag, value]) => (value === undefined ? [] : [`--${flag}=${value}`])),
      ...(become ? ['--become'] : []),
      ...(check ? ['--check'] : []),
    ];
    const action = commandAction(step, {
      words,
      isLocal: step.on === undefined,
      templates: vars,
      upload: (at) => uploadFor(step, at),
      explain,
    });
    return { ...action, perTarget: limit === undefined };
  },
});

async function uploadFor(
  { ansible, on }: z.output<typeof Step>,
  { ctx, values, target }: StepContext,
): Promise<Upload> {
  if (ansible.limit !== undefined && fillString(ansible.limit, values).trim() === '')
    throw new YamlStepFailure('`limit` is empty, so the playbook would run on all hosts');
  // A server goes by its id, because its owner could give it the name of a group.
  const name = target?.access?.keyName ?? target?.name;
  const isForTarget = name !== undefined && ansible.limit === undefined;
  const only = isForTarget && target?.kind !== 'host' ? { name, access: target?.access ?? {} } : undefined;
  const access = on === undefined ? await ctx.local?.ansibleAccess?.(only, ansible.inventories) : undefined;

  const files: Record<string, string> = { 'vars.yaml': asLiteralYaml(fill(ansible.vars, values)) };
  const after: UploadArgument[] = [{ prefix: '--extra-vars=@', file: 'vars.yaml' }];
  if (ansible.text !== undefined) {
    files['playbook.yaml'] = ansible.text;
    after.push({ file: 'playbook.yaml' });
  }
  if (isForTarget) after.push(`--limit=${name}`);
  if (access !== undefined) {
    files.ssh_config = access.sshConfig;
    if (access.key !== undefined) files.key = `${access.key}\n`;
    // Unlike --ssh-common-args, these still apply to hosts that set ansible_ssh_common_args.
    after.push(
      ...['ssh', 'scp', 'sftp'].map((tool) => ({ prefix: `--${tool}-extra-args=-F`, file: 'ssh_config' })),
    );
  }
  if (access !== undefined && ansible.inventory === undefined) {
    files['hosts.json'] = access.inventory;
    after.push(
      { prefix: '--inventory=', file: 'hosts.json' },
      ...access.sources.map((path) => `--inventory=${path}`),
    );
  }
  return { files, after, env: ENVIRONMENT };
}

/** Marks text with braces as `!unsafe`. Otherwise Ansible would evaluate Jinja in options and in the output of hosts. */
function asLiteralYaml(value: Json | undefined): string {
  if (Array.isArray(value)) return `[${value.map(asLiteralYaml).join(', ')}]`;
  if (value !== null && typeof value === 'object')
    return `{${Object.entries(value)
      .map(([key, item]) => `${asLiteralYaml(key)}: ${asLiteralYaml(item)}`)
      .join(', ')}}`;
  return `${typeof value === 'string' && /\{|^#jinja2/.test(value) ? '!unsafe ' : ''}${JSON.stringify(value)}`;
}

function explain({ exit, stdout, stderr }: CommandResult, fault: string | undefined): string | undefined {
  // Ansible exits with 0 in this case.
  if (fault === undefined)
    return /no hosts matched\s+PLAY RECAP \*+\s*$/.test(stdout)
      ? 'the playbook did not match any host; check `hosts` in the playbook, and check the inventory'
      : undefined;
  const failure =
    exit === 0
      ? undefined
      : (/^\[?ERROR\b.*/m.exec(stderr)?.[0] ?? stdout.match(/^(fatal|failed): .*/gm)?.at(-1));
  return failure === undefined ? fault : `exit code ${exit}: ${failure.slice(0, MAX_FAILURE_LENGTH)}`;
}
