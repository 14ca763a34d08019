/** One connection check: its time limit, its result, and advice for network faults that any service can have. */

import { once } from 'node:events';
import { CallError, messageOf, PermanentError } from '../../common/errors.ts';
import type { Config } from '../config/read-config.ts';
import type { Secret } from '../config/secret.ts';
import type { Clients } from '../context.ts';

export interface Connection {
  /** `Keystone`, `feed pakiti`. */
  readonly name: string;
  readonly result: 'ok' | 'failed' | 'skipped';
  /** What was found, what went wrong, or why it was not tried. */
  readonly detail: string;
  readonly fix?: string;
}

export interface ConnectionTarget {
  readonly name: string;
  /** The setting that holds the address: `mail.smtp`. */
  readonly address: string;
  /** An earlier check has logged in there, so a timeout is no fault of the network. */
  readonly isReachable?: true;
  /** Advice for a timeout after the connection was made. */
  readonly whenSlow?: string;
  /** The setting for a private certificate authority. */
  readonly ca?: string;
  /** Advice for any fault other than those of the network. */
  readonly fix: string;
}

export interface CheckContext {
  readonly config: Config;
  /** The clients of a dry run. */
  readonly clients: Clients;
  /** Credentials that a check reads are added here, so that its result does not show them. */
  readonly secrets: Secret[];
  /** The machine that the operator wants to log in to. */
  readonly hypervisor?: string | undefined;
}

/** The checks of a module. They only read, and never reject. */
type CheckConnections = (context: CheckContext) => Promise<readonly Connection[]>;

const LIMIT_S = 60;
const WHEN_SLOW =
  'The connection works, but the answer did not come in time. Check the load and the log on the other side.';

/** Never rejects. `probe` resolves with what it found. */
export async function runCheck(
  check: ConnectionTarget,
  probe: (signal: AbortSignal) => Promise<string>,
): Promise<Connection> {
  const signal = AbortSignal.timeout(LIMIT_S * 1000);
  const late = once(signal, 'abort').then(() =>
    Promise.reject(new PermanentError(`timed out after ${LIMIT_S} s`, { code: 'ETIMEDOUT' })),
  );
  try {
    return { name: check.name, result: 'ok', detail: await Promise.race([late, probe(signal)]) };
  } catch (error) {
    // The message of a command on a host quotes its script, which is of no use here.
    const why = error instanceof CallError && error.sent ? error.why : undefined;
    const detail = why === undefined ? messageOf(error).trim() : `the command did not finish: ${why}`;
    return { name: check.name, result: 'failed', detail, fix: adviceFor(error, check) };
  }
}

export function skipped(name: string, detail: string): Connection {
  return { name, result: 'skipped', detail };
}

/** The codes of an error and its causes. An aborted call has only a name. */
function codesIn(error: unknown): string[] {
  if (!(error instanceof Error)) return [];
  const code = 'code' in error && typeof error.code === 'string' ? error.code : error.name;
  return [code, ...codesIn(error.cause)];
}

/** Whether the request or the command has reached the other side. The innermost call knows best. */
function wasSent(error: unknown): boolean | undefined {
  if (!(error instanceof Error)) return undefined;
  return wasSent(error.cause) ?? (error instanceof CallError ? error.sent : undefined);
}

/**
 * Goes by the codes. Some libraries replace Node's code with their own, or give none, so the message is also searched
 * for what Node, OpenSSL and ioredis write.
 */
function adviceFor(
  error: unknown,
  { address, ca, fix, isReachable, whenSlow = WHEN_SLOW }: ConnectionTarget,
): string {
  const signs = [...codesIn(error), messageOf(error)].join('\n');
  if (/ENOTFOUND|EAI_AGAIN/.test(signs))
    return `The name does not resolve on this machine. Check DNS and ${address}.`;
  if (signs.includes('ECONNREFUSED'))
    return `The port is closed. Check that the service is running, and check ${address}.`;
  const isTimeout = /ETIMED?OUT|_TIMEOUT|^TimeoutError|Command timed out/m.test(signs);
  if (isTimeout && (wasSent(error) ?? isReachable)) return whenSlow;
  if (isTimeout || /E(HOST|NET)UNREACH/.test(signs))
    return `Check that routes and firewalls allow connections from this machine, and check ${address}.`;
  if (/wrong version number|packet length too long/.test(signs))
    return `That port does not use TLS. Check the scheme and port of ${address}.`;
  if (/ERR_TLS_CERT_ALTNAME_INVALID|altnames/.test(signs))
    return `The host name does not match the certificate. Correct it in ${address}.`;
  if (/CERT_HAS_EXPIRED|certificate has expired/.test(signs))
    return "Renew the certificate, or correct this machine's clock.";
  if (ca !== undefined && /self.signed|unable to (verify|get)/.test(signs))
    return `Set ${ca} to the file of the CA that issued the certificate.`;
  return fix;
}

/** A source whose address, CA and credentials are all below one key of the configuration. */
export function targetUnder(name: string, key: string): ConnectionTarget {
  return {
    name,
    address: `the address under \`${key}\``,
    ca: `\`ca\` under \`${key}\``,
    fix: `Check the location and credentials under \`${key}\`, and the content of the source.`,
  };
}

declare module '../module-api/define-module.ts' {
  interface Contributions {
    /** What `check-config --connect` tries. */
    readonly connectionChecks: CheckConnections;
  }
}
