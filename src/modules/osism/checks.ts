/**
 * Checks OSISM commands against the state of the manager, to find the commands that are skipped or cannot work. That
 * state is only valid until a command changes the manager or its repository. Problems after that point are therefore
 * warnings, and are checked again later.
 */

import { formatList } from '../../common/format.ts';
import { didYouMean } from '../../common/text/did-you-mean.ts';
import { whyNotFixed, whyPinned } from './fix.ts';
import type { OsismCommand } from './osism.ts';
import { asOperator, findOpenStackRelease, REPOSITORY, type Survey, type VaultPassword } from './survey.ts';

export interface Comparison {
  /** Reasons not to start. */
  readonly problems: readonly string[];
  /** Problems that an earlier command may still solve. */
  readonly warnings: readonly string[];
  readonly unchecked: readonly string[];
  /** For each command, why it is left out; null if it is not. */
  readonly skipped: readonly (string | null)[];
}

type PlayCheck = {
  /** Why the command is left out. */
  readonly skip?: string;
  /** Why the command cannot work. */
  readonly problem?: string;
  /** What could not be checked. The command still runs. */
  readonly unchecked?: string;
};

/** The actions after which a service runs with its new configuration. */
const DEPLOYING = ['upgrade', 'deploy', 'reconfigure'];

const NO_ROLES = '`osism apply` lists no roles (is OSISM locked?)';
const NO_REPOSITORY = `${REPOSITORY} cannot be read`;
const NO_QUEUE_RESULT = '`osism migrate rabbitmq3to4 check` gave no result';
const MIGRATION_SETTINGS =
  'In environments/kolla/configuration.yml, set om_rpc_vhost and om_notify_vhost to openstack, and remove om_enable_rabbitmq_quorum_queues';

/**
 * Returns the commands as they are run on this manager. The manager is surveyed again at the start and after each series
 * of commands that may change it.
 */
export function prepare(commands: readonly OsismCommand[], { account }: Survey): readonly OsismCommand[] {
  return commands.map((command, n) => {
    const previous = commands[n - 1];
    const isSurveyOutdated = previous === undefined || mayChangeManager(previous);
    return {
      ...command,
      argv: command.operatorUser ? asOperator(account, command.argv) : command.argv,
      surveyFirst: isSurveyOutdated && !mayChangeManager(command) ? true : undefined,
    };
  });
}

export function compareWithSurvey(commands: readonly OsismCommand[], survey: Survey): Comparison {
  const verdicts = commands.map((command) => checkCommand(command, survey));
  const firstManagerChange = commands.findIndex(mayChangeManager);
  const countBeforeChange = firstManagerChange < 0 ? commands.length : firstManagerChange;
  const problems = verdicts.map(({ problem }) => problem);
  return {
    problems: distinct([
      ...commands.map((command) => whyNoAccess(command, survey)),
      ...problems.slice(0, countBeforeChange),
    ]),
    warnings: distinct(problems.slice(countBeforeChange)),
    unchecked: distinct(verdicts.map(({ unchecked }) => unchecked)),
    skipped: verdicts.map(({ skip }) => skip ?? null),
  };
}

export function dependsOnQueues({ name, when }: OsismCommand): boolean {
  return name === 'upgrade rabbitmq' || when === 'rabbitmq-migration';
}

/** A service uses its old queues until its play has succeeded. `earlier` are the commands of the run that have. */
export function whyQueuesStay({ argv }: OsismCommand, earlier: readonly OsismCommand[]): string | undefined {
  const [, services] = /\bmigrate rabbitmq3to4 delete(?: |$)(.*)/.exec(argv.join(' ')) ?? [];
  if (services === undefined) return undefined;
  const plays = services
    .split(' ')
    .flatMap((role) => [role, ...DEPLOYING.map((action) => `${action} ${role}`)]);
  if (earlier.some(({ name, role }) => role !== undefined && plays.includes(name))) return undefined;
  return 'this run does not upgrade the service first, so its old queues may still be in use';
}

/** These commands run outside OSISM's workers, so they cannot use the password that the workers hold. */
export function needsVaultPassword(command: OsismCommand): boolean {
  return usesPasswordFile(command) || /\brun\.sh\b|\bosism update\b/.test(command.argv.join(' '));
}

function usesPasswordFile({ argv }: OsismCommand): boolean {
  return argv.some((word) => word.includes('.vault_pass'));
}

/**
 * The play `configuration` updates the repository, and a program that is not a play may do anything. A command with a
 * condition never counts, because its condition has to be evaluated on a current survey.
 */
function mayChangeManager({ role, when }: OsismCommand): boolean {
  if (when !== undefined) return false;
  const isPlay = role !== undefined;
  return !isPlay || role === 'configuration';
}

function whyNoAccess(command: OsismCommand, { account, vault }: Survey): string | undefined {
  const { operatorUser } = command;
  const canActAsOperator = account?.user === account?.operator || account?.maySudo;
  if (operatorUser && account === undefined)
    return `${NO_REPOSITORY}, so Nightshift cannot determine OSISM's operator user`;
  if (operatorUser && account !== undefined && !canActAsOperator)
    return `only the user ${account.operator} can update the manager. Add \`${account.user} ALL=(${account.operator}) NOPASSWD: ALL\` to the sudoers file on the manager`;
  return usesPasswordFile(command) && vault !== undefined ? whyNotDecrypted(vault) : undefined;
}

function whyNotDecrypted({ kind, file }: VaultPassword): string | undefined {
  const path = `${REPOSITORY}/environments/${file}`;
  if (kind === 'missing')
    return `your secrets are encrypted, but ${path} is missing. Create this file with the vault password, or as a script that prints the password`;
  if (kind === 'unreadable')
    return `${path} gave no vault password. Make sure that OSISM's operator user can read it, or can run it if it is executable`;
  if (kind === 'rejected')
    return `the vault password from ${path} does not decrypt your secrets.yml files. Correct that password`;
  return undefined;
}

function checkVaultPassword(command: OsismCommand, { vault }: Survey): PlayCheck | undefined {
  if (!needsVaultPassword(command) || vault?.kind === 'unneeded') return undefined;
  if (!usesPasswordFile(command))
    return {
      unchecked: `how the command ${command.name} gets the vault password. If it would prompt for it, replace the command with the one in config/osism/scs.yaml`,
    };
  return vault === undefined
    ? {
        unchecked:
          'whether the vault password is right: `ansible-vault` gave no result in the container osism-ansible',
      }
    : undefined;
}

/** Returns the first finding. Each check returns undefined if it has found nothing. */
function checkCommand(command: OsismCommand, survey: Survey): PlayCheck {
  return (
    checkCondition(command, survey) ??
    checkVaultPassword(command, survey) ??
    checkFixedTagsAreSet(command, survey) ??
    checkNoTagPinsOldRelease(command, survey) ??
    (command.name === 'upgrade rabbitmq' ? checkQueues(survey) : undefined) ??
    checkRole(command, survey) ??
    {}
  );
}

/** A condition that cannot be evaluated is a problem: neither running nor skipping the command is safe. */
function checkCondition(
  { when, isLimited }: OsismCommand,
  { roles, repository, migration }: Survey,
): PlayCheck | undefined {
  const unknown = (why: string): PlayCheck => ({
    problem: `${why}, so \`when: ${when}\` cannot be evaluated`,
  });
  if (when === undefined) return undefined;
  if (when === 'offered') return roles === undefined ? unknown(NO_ROLES) : undefined;
  if (repository === undefined) return unknown(NO_REPOSITORY);
  const { settings } = repository;
  if (when !== 'rabbitmq-migration')
    return isOn(settings[`${when}_enable`]) ? undefined : { skip: `${when}_enable is not set to true` };
  if (settings['om_rpc_vhost'] !== 'openstack') return { skip: 'om_rpc_vhost is not set to openstack' };
  if (migration === undefined) return unknown(NO_QUEUE_RESULT);
  if (migration === 'NOT required') return { skip: 'RabbitMQ has no classic queues' };
  if (isLimited)
    return {
      problem:
        'the option `limit` cannot be used during the RabbitMQ migration, which deletes queues that the other hosts still use',
    };
  return isMigrationConfigured(settings)
    ? undefined
    : { problem: `the RabbitMQ migration is only partly configured. ${MIGRATION_SETTINGS}` };
}

function checkFixedTagsAreSet({ fixes = [] }: OsismCommand, survey: Survey): PlayCheck | undefined {
  const reasons = distinct(fixes.map((tag) => whyNotFixed(tag, survey)));
  return reasons.length === 0 ? undefined : { problem: formatList(reasons) };
}

function checkNoTagPinsOldRelease(
  { role, replacesContainers }: OsismCommand,
  survey: Survey,
): PlayCheck | undefined {
  const problem = replacesContainers && role !== undefined ? whyPinned(role, survey) : undefined;
  return problem === undefined ? undefined : { problem };
}

function checkQueues(survey: Survey): PlayCheck | undefined {
  const { migration, repository } = survey;
  if (isMigrationConfigured(repository?.settings ?? {})) return undefined;
  if (migration === undefined)
    return { unchecked: `whether RabbitMQ has the quorum queues that OSISM 10 needs: ${NO_QUEUE_RESULT}` };
  if (migration !== 'REQUIRED') return undefined;
  const why = `RabbitMQ has only classic queues, which OSISM 10 does not support. ${MIGRATION_SETTINGS}`;
  return (findOpenStackRelease(survey) ?? '') >= '2025.1'
    ? { problem: why }
    : { unchecked: `whether this is an upgrade to OSISM 10. If it is, note that ${why}` };
}

/** OSISM treats an unknown role as a custom play in the environment `custom`. */
function checkRole(
  { role, environment, when }: OsismCommand,
  { roles, repository }: Survey,
): PlayCheck | undefined {
  if (role === undefined) return undefined;
  const mayBeBuiltIn = environment !== 'custom';
  const isSitePlay = repository?.plays.includes(`${environment ?? 'custom'}/${role}`);
  const isBuiltIn = mayBeBuiltIn && roles?.includes(role);
  if (isSitePlay || isBuiltIn) return undefined;

  // The role was not found, which proves nothing if a list could not be read.
  if (mayBeBuiltIn && roles === undefined) return { unchecked: `whether the roles exist: ${NO_ROLES}` };
  if (repository === undefined)
    return { unchecked: `whether ${role} is one of your custom plays: ${NO_REPOSITORY}` };
  if (when === 'offered') return { skip: 'the manager does not offer this role' };
  return explainUnlistedRole(role, environment, roles ?? []);
}

function explainUnlistedRole(
  role: string,
  environment: string | undefined,
  roles: readonly string[],
): PlayCheck {
  if (environment === 'custom')
    return { problem: `the playbook environments/custom/playbook-${role}.yml does not exist` };
  // With an environment, OSISM also runs roles that it does not list.
  if (environment !== undefined)
    return {
      unchecked: `whether the role ${role} exists in the environment ${environment}: the manager does not list it`,
    };
  const suggestion = didYouMean(role, roles);
  return {
    problem: `there is no role ${role} (${suggestion === undefined ? 'run `osism apply` to list the roles' : `did you mean ${suggestion}?`})`,
  };
}

function isMigrationConfigured(settings: Readonly<Record<string, string>>): boolean {
  const {
    om_rpc_vhost: rpc,
    om_notify_vhost: notify,
    om_enable_rabbitmq_quorum_queues: quorum = 'true',
  } = settings;
  return rpc === 'openstack' && notify === 'openstack' && isOn(quorum);
}

function isOn(value = ''): boolean {
  return /^(?:true|yes|on|1)$/i.test(value);
}

function distinct(texts: readonly (string | undefined)[]): readonly string[] {
  return [...new Set(texts.filter((text) => text !== undefined))];
}
