/** The file `environment` beside the configuration: systemd gives it to the service, and commands read it themselves. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { codeOf } from '../../common/errors.ts';
import { decodeDespiteDamage, decodeText, NOT_UTF8, NOT_UTF8_CODE } from '../../common/text/decode-text.ts';
import type { Fault } from '../../common/validation-messages.ts';

export function environmentFileOf(configFile: string): string {
  return join(dirname(configFile), 'environment');
}

/** Its variables; none if it is missing or this user may not read it. A secret that is then missing is reported. */
export function readEnvironmentFile(configFile: string): Record<string, string> {
  try {
    return parseEnvironment(decodeDespiteDamage(readFileSync(environmentFileOf(configFile))));
  } catch {
    return {};
  }
}

/** Reported with the errors of the configuration, so that it does not stop commands such as `freeze`. */
export function environmentFileFaults(configFile: string): Fault[] {
  const file = environmentFileOf(configFile);
  try {
    decodeText(readFileSync(file));
    return [];
  } catch (error) {
    return codeOf(error) === NOT_UTF8_CODE ? [{ file, path: [], message: `the file ${NOT_UTF8}` }] : [];
  }
}

const ASSIGNMENT =
  /^[ \t]*([A-Za-z_]\w*)[ \t]*=[ \t]*(?:'([^']*)'|"((?:\\.|[^"\\])*)"|((?:\\.|[^\r\n\\])*))/gms;

/** Follows `EnvironmentFile=` in systemd.exec(5). Node's `parseEnv` would cut off a password at a `#`. */
export function parseEnvironment(text: string): Record<string, string> {
  const unescape = (_: string, sign: string) => (sign === '\n' ? '' : sign);
  return Object.fromEntries(
    text
      .matchAll(ASSIGNMENT)
      .map(([, name = '', single, double, bare = '']) => [
        name,
        single ??
          double?.replaceAll(/\\(["\\`$\n])/g, unescape) ??
          bare.trimEnd().replaceAll(/\\(.)/gs, unescape),
      ]),
  );
}
