/**
 * A program behaves in a step as it does when it is run directly, or with plain `ssh`. The differences that remain are
 * listed in docs/reference/steps.md.
 */
import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { shellQuote } from '../../../src/common/text/shell-quote.ts';
import type { Host } from '../../../src/core/hosts/host.ts';
import { localHost } from '../../../src/core/hosts/local-host.ts';
import { sshHosts } from '../../../src/core/hosts/ssh/ssh.ts';
import { eventually } from '../../support/engine.ts';
import type { Sshd } from '../../support/sshd.ts';
import { MAY_MOUNT, startDropbear, startWithUser } from '../../support/unusual-hosts.ts';
import { openWorld, type World, workToEnd } from './support/world.ts';

const SECRET = 'Zq7x-of-the-job';
/** The name of the job, its step and its host. No other process on this machine contains it. */
const NAME = `n${randomBytes(6).toString('hex')}`;
/** Finds the name, but not itself. */
const PATTERN = `[n]${NAME.slice(1)}`;

type Program = ({ readonly script: string } | { readonly argv: readonly string[] }) & {
  /** The exit code, where a shell reports a signal differently from `ssh`. */
  readonly exit?: number;
};

const shell = (text: string): Program => ({ argv: ['sh', '-c', text] });

/** The file `effect` is what a program leaves behind. */
const PROGRAMS: Readonly<Record<string, Program>> = {
  'prints a table and an error, and fails': shell(
    String.raw`printf ' a\tb  \n\n\\n %%s é\n'; echo failed >&2; exit 3`,
  ),
  'prints 5,000 lines': { argv: ['seq', '5000'] },
  'gets awkward arguments': {
    argv: ['printf', '<%s>\n', `'"`, '', '$HOME `id` *', 'a\nb\\', 'x'.repeat(20_000)],
  },
  'reads its input, and breaks a pipe': { script: 'wc -c; yes | head -n 1' },
  'writes a file': { script: 'pwd >effect; id -u >>effect' },
  'looks at its variables, open files and signals': shell(
    `env | cut -d= -f1 | grep -Evx 'SHLVL|_|PWD|TOKEN' | sort; ls /proc/self/fd; grep -E '^Sig(Ign|Blk)' /proc/self/status`,
  ),
  'is killed': { ...shell('echo before; kill -KILL $$'), exit: 137 },
  'searches for the name of its job, step and host, and for its own text': {
    script: `# ${NAME}\nfor round in $(seq 6); do seq 200; pgrep -af '${PATTERN}'; sleep 0.01; done`,
  },
};

/** Cleans up slowly, with the help of a file of its own. */
const CLEANS_UP = `exec 3>&2 2>/dev/null
trap 'trap "" TERM; sleep 0.5; echo "releasing $TOKEN"; echo stopped >&3; wc -l <"$0" >effect; exit 1' TERM
echo $$ >lock
while :; do sleep 0.05; done`;

interface Place {
  readonly host: Host;
  readonly home: string;
  readonly isLocal: boolean;
  /** Starts a command without Nightshift. */
  readonly spawn: (argv: readonly string[]) => ReturnType<typeof spawn>;
  readonly close?: () => void;
}

interface Behaviour {
  readonly stdout: string;
  readonly stderr: string;
  readonly effect: object | undefined;
}

let world: World;
beforeAll(async () => {
  world = await openWorld();
});
afterAll(() => world.close());

/** @param prepare fills a folder with programs that are found first */
function openLocal(prepare?: (bin: string) => void): Place {
  const home = join(world.dir, randomBytes(4).toString('hex'));
  const bin = join(home, 'bin');
  mkdirSync(bin, { recursive: true });
  prepare?.(bin);
  const place = { cwd: home, env: { HOME: home, PATH: `${bin}:${process.env.PATH}` } };
  return {
    host: localHost(place),
    home,
    isLocal: true,
    spawn: ([program, ...args]) => spawn(program!, args, place),
  };
}

function openRemote(server: Sshd): Place {
  const { port, userKey: key, userKeyFile, dir: home } = server;
  const knownHosts = server.knownHosts();
  const login = [
    '-F',
    'none',
    '-o',
    'KexAlgorithms=ecdh-sha2-nistp256',
    '-i',
    userKeyFile,
    '-p',
    `${port}`,
    '-o',
    `UserKnownHostsFile=${knownHosts}`,
  ];
  return {
    host: sshHosts({ user: 'kim', port, key, knownHosts: [knownHosts] }).host('127.0.0.1'),
    home,
    isLocal: false,
    spawn(argv) {
      // The command is no argument of ssh, which runs on the same machine and would be found in the process list.
      const file = join(home, 'command');
      writeFileSync(file, `exec ${argv.map(shellQuote).join(' ')}`);
      return spawn('ssh', [...login, 'kim@127.0.0.1', `. ${file}`]);
    },
    close: () => server.stop(),
  };
}

const PLACES: readonly { title: string; open: () => Place | Promise<Place>; sudo: readonly boolean[] }[] = [
  { title: "on the daemon's machine", open: () => openLocal(), sudo: [false, true] },
  {
    title: 'over OpenSSH',
    open: async () => openRemote(await startWithUser('kim', { sudo: true })),
    sudo: [false, true],
  },
  { title: 'over Dropbear', open: async () => openRemote(await startDropbear('kim')), sudo: [false] },
  {
    title: 'with bash as sh',
    open: () => openLocal((bin) => symlinkSync('/bin/bash', join(bin, 'sh'))),
    sudo: [false],
  },
  {
    title: 'with BusyBox',
    open: () => openLocal((bin) => execFileSync('busybox', ['--install', '-s', bin])),
    sudo: [false],
  },
];

describe.runIf(MAY_MOUNT).each(PLACES)('$title', ({ open, sudo: sudoChoices }) => {
  let place: Place;
  beforeAll(async () => {
    place = await open();
    return () => place.close?.();
  });

  function takeEffect(): object | undefined {
    const file = join(place.home, 'effect');
    const { mode, uid } = statSync(file, { throwIfNoEntry: false }) ?? {};
    const effect = mode === undefined ? undefined : { mode, uid, text: readFileSync(file, 'utf8') };
    for (const name of ['effect', 'lock']) rmSync(join(place.home, name), { force: true });
    return effect;
  }

  async function awaitLock(): Promise<number> {
    const lock = join(place.home, 'lock');
    return eventually(
      'the program to start',
      async () => existsSync(lock) && (Number(readFileSync(lock, 'utf8')) || false),
    );
  }

  it('runs a check with a long argument', async () => {
    const word = 'x'.repeat(20_000);

    expect(await place.host.run(['echo', word], { timeoutMs: 60_000 })).toMatchObject({
      stdout: `${word}\n`,
    });
  });

  describe.each(sudoChoices.flatMap((sudo) => [false, true].map((secret) => ({ sudo, secret }))))(
    'sudo: $sudo, secret: $secret',
    ({ sudo, secret }) => {
      async function runDirectly(
        program: Program,
        { stop = false } = {},
      ): Promise<Behaviour & { exit: number }> {
        const script = join(place.home, 'script');
        if ('script' in program) writeFileSync(script, program.script);
        const child = place.spawn([
          ...(sudo ? ['sudo', '-n'] : []),
          ...(secret ? ['env', 'TOKEN=[secret]'] : []),
          ...('script' in program ? ['sh', script] : program.argv),
        ]);
        child.stdin!.end();
        const ended = Promise.all([readText(child.stdout!), readText(child.stderr!), once(child, 'close')]);
        if (stop) process.kill(await awaitLock(), 'SIGTERM');
        const [stdout, stderr] = await ended;
        return { stdout, stderr, exit: program.exit ?? child.exitCode!, effect: takeEffect() };
      }

      async function runAsStep(
        program: Program,
        { exit = 0, stop = false },
      ): Promise<Behaviour & { state: string }> {
        const { host, isLocal } = place;
        const step = {
          name: NAME,
          ...('script' in program
            ? { script: { text: program.script, local: isLocal } }
            : { [isLocal ? 'local' : 'ssh']: program.argv }),
          ...(!isLocal && { on: NAME }),
          ...(secret && { env: { TOKEN: '{{ secrets.token }}' } }),
          sudo,
          expect: { exit },
          timeout: '365d',
        };
        const { engine } = await world.process(
          { [NAME]: JSON.stringify({ summary: 'Try', timeout: '730d', steps: [step] }) },
          {
            place: randomBytes(4).toString('hex'),
            clients: { host: () => host, local: { machine: 'here', host }, secret: async () => SECRET },
          },
        );
        const id = await engine.create({ job: NAME, options: {}, trigger: { kind: 'cli' }, acting: true });
        const ended = workToEnd(engine, id);
        if (stop)
          await awaitLock().then(() => engine.control.cancel(id, { by: 'kim', why: 'enough', now: true }));
        const { state } = await ended;
        const log = engine.logs.read(id, 0, 10_000_000).text.toString().trim().split('\n');
        const events = log.map((line) => JSON.parse(line) as { stream?: string; message: string });
        expect(events.filter(({ message }) => message.includes('starts again'))).toEqual([]);
        const printed = (name: string): string =>
          events.flatMap(({ stream, message }) => (stream === name ? [`${message}\n`] : [])).join('');
        return { state, stdout: printed('stdout'), stderr: printed('stderr'), effect: takeEffect() };
      }

      async function compare(program: Program): Promise<void> {
        const { exit, ...direct } = await runDirectly(program);

        expect(await runAsStep(program, { exit })).toEqual({ ...direct, state: 'succeeded' });
      }

      it.each(Object.entries(PROGRAMS))('a program that %s', (_, program) => compare(program));

      // sudo shows the arguments in any case.
      if (!sudo)
        it('a program that searches for its own argument', () => compare({ argv: ['pgrep', '-f', NAME] }));

      it('a program that cleans up when it is stopped', async () => {
        const { stdout, stderr, effect } = await runDirectly({ script: CLEANS_UP }, { stop: true });

        expect(effect).toBeDefined();
        expect(await runAsStep({ script: CLEANS_UP }, { stop: true })).toEqual({
          stdout,
          stderr,
          effect,
          state: 'cancelled',
        });
      });
    },
  );
});
