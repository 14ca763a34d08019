/**
 * Builds the ordered list of commands that upgrade an OSISM cloud, with the effects that users may notice.
 *
 * The order comes from the sequence file. A security fix only replaces the containers of a few services.
 */

import { z } from 'zod';
import { formatCount } from '../../common/format.ts';
import { asTyped } from '../../common/text/shell-quote.ts';
import { type StructuredReport, textItems } from '../../core/reports/report.ts';
import { createSheet } from '../../core/reports/sheet.ts';
import { type FixedTag, findRole } from './fix.ts';
import type { NodeAnswers } from './node-probes.ts';

const Words = z.string().min(1).max(500);
export const Name = z.string().regex(/^[A-Za-z0-9][\w.-]{0,60}$/);

/** Actions of OSISM on the containers of a service; `deploy` by default. */
const ACTIONS = [
  'bootstrap',
  'config',
  'deploy',
  'precheck',
  'pull',
  'reconfigure',
  'refresh-containers',
  'stop',
  'upgrade',
] as const;

const Condition = z.enum(['offered', 'deployed', 'traefik', 'netbox', 'rabbitmq-migration']);

/** Services that customers do not use. */
const INTERNAL_SERVICES = new Set(['common', 'grafana', 'opensearch', 'prometheus']);

/** Plays that prompt for confirmation, which is impossible in an unattended run. */
const NEEDS_CONFIRMATION = new Set([
  'ceph-rolling_update',
  'cleanup-container-images',
  'cleanup-docker',
  'cleanup-docker-images',
]);
const CONFIRMATION = 'ireallymeanit=yes';

/** Roles that are not allowed, and why. */
const REFUSED_ROLES: readonly (readonly [RegExp, string])[] = [
  [
    /^(?:reboot|halt|upgrade-packages)$/,
    'is not allowed, because it would disrupt running servers. Use the job reboot-hypervisors, which migrates the servers first',
  ],
  [
    /^(?:kolla-(?:purge|destroy)|purge-rabbitmq|remove-deploy-user)$/,
    'is not allowed in an unattended run, because it destroys data or removes access',
  ],
  [
    /^(?:nutshell$|collection-|cloudpod-)/,
    'is a collection, and OSISM starts all plays of a collection at once without waiting for them. List its roles individually instead',
  ],
];

export const Role = Name.superRefine((role, ctx) => {
  for (const [roles, why] of REFUSED_ROLES) if (roles.test(role)) ctx.addIssue(`${role} ${why}`);
});

const CommandSchema = z
  .strictObject({
    /** A role of OSISM, or a play of the site in `environment: custom`. */
    apply: Role.optional(),
    action: z.enum(ACTIONS).optional(),
    environment: Name.optional(),
    /** Arguments for Ansible. */
    arguments: z.array(Words).default([]),
    /** Instead of `apply`: a program on the manager with its arguments, run without a shell, and its `name`. */
    run: z.array(Words).min(1).optional(),
    name: Name.optional(),
    /** Who may notice the command, and how. Omitted if the command has no visible effect. */
    felt: Words.optional(),
    /** The command is skipped unless this condition is true. */
    when: Condition.optional(),
    /** Run it as the owner of the configuration repository. */
    operatorUser: z.boolean().optional(),
  })
  .superRefine(({ apply, run, name, action, environment, when, arguments: ansibleArguments }, ctx) => {
    if ((apply === undefined) === (run === undefined) || (run === undefined) !== (name === undefined))
      ctx.addIssue('must have either `apply` with a role, or both `run` with a command and `name`');
    if (run !== undefined && (action ?? environment ?? ansibleArguments[0]) !== undefined)
      ctx.addIssue('`action`, `environment` and `arguments` can only be used with `apply`');
    if (run !== undefined && (when === 'offered' || when === 'deployed'))
      ctx.addIssue(`\`when: ${when}\` can only be used with \`apply\``);
  });

export const OsismSequenceSchema = z.strictObject({
  /** Manual steps that have to be done first. */
  before: z.array(Words).default([]),
  /** Pull the images of all upgraded roles before the first upgrade. */
  pullFirst: z.boolean().default(false),
  commands: z.array(CommandSchema).min(1).max(500),
});
export type OsismSequence = z.output<typeof OsismSequenceSchema>;

/** The OSISM settings of a site. */
export interface OsismSite {
  /** Host on which `osism` is run. */
  readonly manager: string;
  sequence(): Promise<OsismSequence>;
}

export type OsismCommand = {
  /** Part of the step key: `upgrade nova`. */
  readonly name: string;
  readonly argv: readonly string[];
  /** Absent if it is not a play of OSISM. */
  readonly role?: string;
  readonly environment?: string;
  /** Who may notice the command, and how. */
  readonly felt?: string;
  readonly when?: z.output<typeof Condition>;
  readonly operatorUser?: boolean;
  /** Tags that `images.yml` must have set. */
  readonly fixes?: readonly FixedTag[];
  /** Before this command runs, it and all later commands are checked against the manager again. */
  readonly surveyFirst?: true;
  /** The play has to replace the containers of its service. */
  readonly replacesContainers?: true;
  /** It belongs to an upgrade that leaves out some hosts. */
  readonly isLimited?: true;
};

export type OsismPlan = {
  readonly manager: string;
  readonly commands: readonly OsismCommand[];
  /** Lines for the dry run. */
  readonly notes: readonly string[];
};

/** Returns the commands of a complete upgrade. */
export function listUpgradeCommands({ commands, pullFirst }: OsismSequence): readonly OsismCommand[] {
  const upgrades = commands.filter(({ action }) => pullFirst && action === 'upgrade');
  const pulls = upgrades.map((upgrade) => ({ ...upgrade, action: 'pull' as const, felt: undefined }));
  return commands
    .flatMap((command) => (command === upgrades[0] ? [...pulls, command] : command))
    .map(buildCommand);
}

/** The plays of optional services would also install them, so each is limited to the nodes that already run its service. */
export function whereDeployed(
  commands: readonly OsismCommand[],
  deployed: NodeAnswers,
): readonly OsismCommand[] {
  return commands.flatMap((command): OsismCommand[] => {
    const { when, role = '', argv } = command;
    if (when !== 'deployed') return [command];
    const hosts = Object.keys(deployed).filter((host) => deployed[host]?.includes(role));
    return hosts.length === 0
      ? []
      : [{ ...command, when: 'offered', argv: [...argv, '-l', quoteForWorker(hosts.join(','))] }];
  });
}

/** A play that names its own hosts keeps them. */
export function withLimit(command: OsismCommand, limit: string | undefined): OsismCommand {
  if (limit === undefined) return command;
  const { role, argv } = command;
  const takesLimit = role !== undefined && !argv.some((word) => /^(?:-l|--limit)/.test(word));
  return { ...command, isLimited: true, argv: takesLimit ? [...argv, '-l', quoteForWorker(limit)] : argv };
}

/** Only replaces the containers of these services. All images are pulled before the first container is replaced. */
export function listFixCommands(
  services: readonly string[],
  limit: string | undefined,
  fixes: readonly FixedTag[],
): readonly OsismCommand[] {
  const limitArguments = limit === undefined ? [] : ['-l', quoteForWorker(limit)];
  return [
    ...services.map((apply) => ({
      ...buildCommand({ apply, action: 'pull', arguments: limitArguments }),
      fixes: fixes.filter(({ image }) => findRole(image) === apply),
    })),
    ...services.map((apply) => {
      const felt = INTERNAL_SERVICES.has(apply)
        ? `operators: the containers of ${apply} restart`
        : `customers: requests that depend on ${apply} may fail for a few seconds`;
      return buildCommand({ apply, action: 'refresh-containers', arguments: limitArguments, felt });
    }),
  ];
}

/** OSISM's workers pass arguments through a shell unquoted, where `compute:&rack1` would mean all of `compute`. */
export function quoteForWorker(limit: string): string {
  return /^(['"]).*\1$/.test(limit) ? limit : asTyped([limit]);
}

export function buildCommand(command: z.input<typeof CommandSchema>): OsismCommand {
  const { apply, action, arguments: ansibleArguments = [], run, name, ...rest } = command;
  const { environment } = rest;
  if (apply === undefined) return { name: name!, argv: run!, ...rest };
  const isAnswered = !NEEDS_CONFIRMATION.has(apply) || ansibleArguments.includes(CONFIRMATION);
  // Arguments after the role go to Ansible, where -e and -a mean something else.
  const argv = [
    'osism',
    'apply',
    ...(environment === undefined ? [] : ['-e', environment]),
    ...(action === undefined ? [] : ['-a', action]),
    apply,
    ...ansibleArguments,
    ...(isAnswered ? [] : ['-e', CONFIRMATION]),
  ];
  const replaces = action === 'upgrade' || action === 'refresh-containers';
  return {
    name: action === undefined ? apply : `${action} ${apply}`,
    argv,
    role: apply,
    replacesContainers: replaces ? true : undefined,
    ...rest,
  };
}

/** Returns the effects that customers may notice, without the prefix that names the audience. */
export function effectsOnCustomers(commands: readonly OsismCommand[]): readonly string[] {
  const effects = commands.flatMap(({ felt }) =>
    felt === undefined || /^operators\b/i.test(felt) ? [] : felt,
  );
  return [...new Set(effects.map((felt) => felt.replace(/^(?:customers|everybody): */i, '')))];
}

/** The preview of an upgrade: its commands in order, and `notes`. */
export function describeUpgrade({ manager, commands, notes }: OsismPlan): StructuredReport {
  const noticeableCount = commands.filter(({ felt }) => felt !== undefined).length;
  return {
    headline: `The plan has ${formatCount(commands.length, 'command')} to run on ${manager}.${noticeableCount === 0 ? '' : ` Customers or operators may notice ${noticeableCount} of them.`}`,
    sheet: createSheet(
      { rank: '#', name: 'name', command: 'command', noticedBy: 'who notices it' },
      commands.map(({ name, role, argv, felt }, n) => [n + 1, role ?? name, asTyped(argv), felt ?? null]),
    ),
    sections: [{ key: 'notes', items: textItems(notes) }],
  };
}
