/** `nightshift bundle fetch | verify | unpack`: handles release bundles by hand. Needs no daemon. */

import { type Command, InvalidArgumentError } from 'commander';
import { messageOf } from '../../../common/errors.ts';
import { formatCount, formatDuration } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { toSingleLine } from '../../../common/text/strip-control-chars.ts';
import { renderProgress } from '../../../core/actions/format-log.ts';
import { type GlobalOptions, terminalFor } from '../../../core/cli/command-context.ts';
import { EXIT } from '../../../core/cli/exit-codes.ts';
import { interruptSignal } from '../../../core/cli/exit-handling.ts';
import { renderFacts } from '../../../core/cli/output/render-runs.ts';
import { terminalOn } from '../../../core/cli/output/terminal.ts';
import { checkConfig } from '../../../core/installation/check-config.ts';
import {
  type BundleFetchRequest,
  fetchRequestedBundle,
  MirrorAway,
  unpackBundleFile,
  verifyBundleFile,
} from '../actions/bundles.ts';
import type { AbsentBundle, BundleState, ObtainedBundle } from '../bundles/bundle.ts';

interface EvidenceOptions {
  readonly sha256?: string;
  readonly sums?: string;
  readonly channel?: string;
  readonly key?: readonly string[];
}

interface FetchFlags extends EvidenceOptions {
  readonly into?: string;
  readonly host?: readonly string[];
  readonly address?: string;
  readonly ca?: string;
}

interface VerifyOptions extends EvidenceOptions {
  readonly signature?: readonly string[];
}

/** How often the progress bar is redrawn. */
const REDRAW_MS = 200;
const CODES = `Exit codes:
   0  verified or unpacked    3   unverified: no trusted checksum or signature
   1  refused                 69  server unavailable
   2  invalid input           75  try again: not published yet, or in use`;

export function defineBundle(bundle: Command): void {
  bundle.description('Fetches, verifies and unpacks release bundles. Never executes their contents.');
  withEvidence(
    bundle
      .command('fetch')
      .summary('download, verify and unpack a bundle')
      .description(
        'Downloads a bundle to the bundle folder, then verifies and unpacks it. An interrupted download is resumed. Only https and the hosts in the channel file are allowed. A bundle that is already verified is not downloaded again.',
      )
      .argument('<url>', 'URL of the bundle')
      .option('--into <dir>', 'folder to store the bundle in (default: the configured bundle folder)')
      .option(
        '--host <host>',
        'allow downloads from this host in addition to the trusted hosts in the channel file; can be repeated',
        append,
      )
      .option(
        '--address <address>',
        'connect to this IP address instead of resolving the host name, for an internal mirror',
      )
      .option('--ca <file>', 'trust these CA certificates in addition to the public ones'),
  ).action(async (url: string, options: FetchFlags, self: Command) => {
    process.exitCode = await fetchOne(url, options, self.optsWithGlobals<GlobalOptions>());
  });
  withEvidence(
    bundle
      .command('verify')
      .summary('check that a bundle is authentic')
      .description(
        'Checks a bundle against a checksum that you trust, or against a checksum file and its signatures. A checksum file only verifies the bundle if it is signed by a trusted key.',
      )
      .argument('<file>', 'the downloaded bundle archive')
      .option(
        '--signature <file>',
        'signature of the checksum file or of the bundle; can be repeated',
        append,
      ),
  ).action(async (file: string, options: VerifyOptions, self: Command) => {
    process.exitCode = await verifyOne(file, options, self.optsWithGlobals<GlobalOptions>());
  });
  bundle
    .command('unpack')
    .summary('unpack a bundle safely, leaving no files behind if it is refused')
    .description(
      'Unpacks only regular files and folders, with safe permissions, and checks the files against the checksum file in the bundle. If the bundle is refused, no files are left behind.',
    )
    .argument('<file>', 'the downloaded bundle archive')
    .requiredOption('--into <dir>', 'target folder; must be new or empty')
    .addHelpText('after', `\n${CODES}`)
    .action(async (file: string, { into }: { into: string }, self: Command) => {
      process.exitCode = await unpackOne(file, into, self.optsWithGlobals<GlobalOptions>());
    });
}

function withEvidence(command: Command): Command {
  return command
    .option('--sha256 <checksum>', 'expected SHA-256, from a source that you trust', parseSha256)
    .option(
      '--sums <file>',
      'checksum file that lists the bundle; signature files next to it are checked too',
    )
    .option(
      '--key <key>',
      'accept only signatures made with this key (a PGP key file or a minisign key); can be repeated',
      append,
    )
    .option('--channel <file>', 'file with trusted senders, hosts and keys (default: the configured channel)')
    .addHelpText('after', `\n${CODES}`);
}

/** What a command prints once its progress bar is gone, and its exit code. */
interface BundleOutput {
  readonly lines: readonly string[];
  readonly value: unknown;
  readonly code: number;
}

type Task = (watch: {
  readonly progress: (done: number, total: number | undefined) => void;
  readonly signal: AbortSignal;
}) => Promise<BundleOutput>;

async function fetchOne(url: string, options: FetchFlags, common: GlobalOptions): Promise<number> {
  const { key: keys = [], host: hosts = [], sha256, sums, channel, into, address, ca } = options;
  const request: BundleFetchRequest = { url, keys, hosts, sha256, sums, channel, into, address, ca };
  const config = await checkConfig(common.config);
  return withProgressBar(common, 'the partial download is kept for the next attempt', async (watch) => {
    const got = await fetchRequestedBundle(request, config, watch);
    const code = got.state === 'absent' ? EXIT.tryAgain : codeOf(got.state);
    return { lines: formatFetched(got), value: got, code };
  });
}

async function verifyOne(file: string, options: VerifyOptions, common: GlobalOptions): Promise<number> {
  const { key: keys = [], signature: signatures = [], sha256, sums, channel } = options;
  const config = await checkConfig(common.config);
  return withProgressBar(common, 'the bundle was not checked', async (watch) => {
    const evidence = { keys, signatures, sha256, sums, channel };
    const verdict = await verifyBundleFile(file, evidence, config, watch);
    const { state, reason, why, sha256: found, bytes } = verdict;
    const facts: [string, string][] = [
      ['why', why],
      ['sha256', found],
      ['bytes', String(bytes)],
    ];
    return { lines: formatBundle(file, { state, reason, facts }), value: verdict, code: codeOf(state) };
  });
}

async function unpackOne(file: string, into: string, common: GlobalOptions): Promise<number> {
  return withProgressBar(common, 'the partly unpacked files were removed', async (watch) => {
    const done = await unpackBundleFile(file, into, watch);
    const { state, reason = '', why = '', files = 0, hasInnerSums } = done;
    const list = hasInnerSums
      ? 'they match the SHA256SUMS file in the bundle'
      : 'the bundle has no SHA256SUMS file to check them against';
    const line =
      state === 'refused'
        ? joinClauses(`${file} was refused (${reason})`, why, 'No files were kept.')
        : `${into}: ${formatCount(files, 'file')} unpacked from ${file}; ${list}.`;
    return { lines: [toSingleLine(line)], value: done, code: state === 'refused' ? EXIT.failed : EXIT.done };
  });
}

function formatFetched(got: ObtainedBundle | AbsentBundle): string[] {
  if (got.state === 'absent') {
    const again: [string, string] = ['try again', `in ${formatDuration(got.againInMs)}`];
    return [`${got.version}: not published yet`, ...renderFacts([['why', got.why], again])];
  }
  const { version, state, reason, why, sha256, path, archive, files } = got;
  const facts: [string, string][] = [['why', why]];
  if (sha256 !== '') facts.push(['sha256', sha256]);
  if (archive !== undefined) facts.push(['bundle', archive]);
  if (path !== undefined) facts.push(['unpacked', `${path} (${formatCount(files, 'file')})`]);
  return formatBundle(version, { state, reason, facts });
}

function formatBundle(
  name: string,
  verdict: {
    readonly state: BundleState;
    readonly reason: string | undefined;
    readonly facts: readonly (readonly [string, string])[];
  },
): string[] {
  const { state, reason, facts } = verdict;
  const next = [
    'next',
    'run the command again with a checksum from a source that you trust (--sha256), or with a signature and its key (--key)',
  ] as const;
  return [
    toSingleLine(`${name}: ${state}${reason === undefined ? '' : ` (${reason})`}`),
    ...renderFacts(state === 'unverified' ? [...facts, next] : facts),
  ];
}

function codeOf(state: BundleState): number {
  return { verified: EXIT.done, refused: EXIT.failed, unverified: EXIT.waits }[state];
}

/** Runs a task with a progress bar on standard error, until it ends or is interrupted. */
async function withProgressBar(common: GlobalOptions, afterStop: string, task: Task): Promise<number> {
  const terminal = terminalFor(common);
  const signal = interruptSignal();
  const bar = progressBarOn(process.stderr);
  try {
    const { lines, value, code } = await task({ progress: bar.show, signal }).finally(() => bar.end());
    terminal.print(...lines);
    terminal.json(value);
    return code;
  } catch (error) {
    if (signal.aborted) {
      terminal.warn(`Interrupted; ${afterStop}.`);
      return EXIT.tryAgain;
    }
    if (!(error instanceof MirrorAway)) throw error;
    terminal.warn(messageOf(error));
    terminal.json({ error: messageOf(error) });
    return EXIT.away;
  }
}

interface ProgressBar {
  readonly show: (done: number, total: number | undefined) => void;
  /** Clears the line. */
  readonly end: () => void;
}

function progressBarOn(stream: NodeJS.WriteStream): ProgressBar {
  const terminal = terminalOn({ out: stream, err: stream }, { json: false });
  let line = '';
  const timer = setInterval(() => terminal.transient(line), REDRAW_MS);
  return {
    show: (done, total) => {
      line =
        total === undefined
          ? `${Math.floor(done / 1024 ** 2)} MiB`
          : renderProgress({ done: percent(done, total), total: 100, unit: '%' }, terminal.width);
    },
    end: () => {
      clearInterval(timer);
      terminal.print();
    },
  };
}

function percent(done: number, total: number): number {
  return total === 0 ? 100 : Math.min(100, Math.floor((done / total) * 100));
}

function append(typed: string, before: readonly string[] = []): string[] {
  return [...before, typed];
}

function parseSha256(typed: string): string {
  const checksum = typed.trim().toLowerCase();
  if (/^[0-9a-f]{64}$/.test(checksum)) return checksum;
  throw new InvalidArgumentError('Must be 64 hexadecimal digits.');
}
