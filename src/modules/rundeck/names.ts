/** Valid and unique names for imported jobs, steps and options. */
import anyAscii from 'any-ascii';

const MAX_LENGTH = 80;
/** People type the names of steps, and every line of a journal has one. */
const MAX_STEP_LENGTH = 32;

/** `Déployer WebApp` becomes `deployer-web-app`, and `Очистка` becomes `ochistka`. `fallback` precedes what would not start with a letter. */
export function kebabCase(text: string, fallback: string): string {
  const words =
    anyAscii(text.replaceAll(/[^\p{L}\p{M}\p{N}]/gu, ' '))
      .replaceAll("'", '')
      .replaceAll(/([a-z])([A-Z][a-z])/g, '$1 $2')
      .toLowerCase()
      .match(/[a-z\d]+/g) ?? [];
  return (/^[a-z]/.test(words[0] ?? '') ? words : [fallback, ...words])
    .join('-')
    .slice(0, MAX_LENGTH)
    .replace(/-$/, '');
}

/** The first words of a description. */
export function stepName(description: string): string {
  return kebabCase(description, 'step').replace(RegExp(`^(.{1,${MAX_STEP_LENGTH}})(-.*|$)`), '$1');
}

export function camelCase(text: string, fallback: string): string {
  return kebabCase(text, fallback).replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase());
}

/** Adds the name to `taken`, with a number if it is there already. */
export function claimName(name: string, taken: Set<string>): string {
  let free = name;
  for (let n = 2; taken.has(free); n += 1) free = `${name}${n}`;
  taken.add(free);
  return free;
}
