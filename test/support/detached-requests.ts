/** Lets a test see and change a command, whether it is sent as arguments or, if it is detached, on standard input. */
import type { CommandOptions, Host } from '../../src/core/hosts/host.ts';
import { formatRequest } from '../../src/core/steps/detached-script.ts';
import { readRequest } from '../../src/simulation/job-testing/read-request.ts';

/** The arguments of a plain command, or the words of a request about a detached one. */
export function wordsSent(
  argv: readonly string[],
  { input }: Pick<CommandOptions, 'input'>,
): readonly string[] {
  return readRequest(argv, input)?.words ?? argv;
}

/** The same host, on which each word of a command is first changed. */
export function withChangedWords(host: Host, change: (word: string) => string): Host {
  return {
    run(argv, options) {
      const request = readRequest(argv, options.input);
      if (request === undefined) return host.run(argv.map(change), options);
      return host.run(argv, { ...options, input: formatRequest(request.words.map(change), request.input) });
    },
  };
}
