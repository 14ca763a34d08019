/**
 * Separates the output of a command from what its host prints at login and logout. `loginCommand` prints markers around
 * it, and the exit code on stdout: `Welcome!<MARK stdout>the output</MARK 0><CHECKSUM>Goodbye!`
 */
import { Output } from './ssh-output.ts';

/** Number of characters to keep of the text before and after the command. */
const KEPT_CHARACTERS = 1000;

export class MarkedOutput {
  readonly #openingMarker: string;
  readonly #closingMarker: string;
  readonly #output: Output;
  #part: 'login' | 'command' | 'logout' = 'login';
  /** The text of the present part that has not been passed on. */
  #pending = '';

  constructor(mark: string, stream: 'stdout' | 'stderr', onLine: (line: string) => void) {
    this.#openingMarker = `<${mark} ${stream}>`;
    this.#closingMarker = `</${mark} `;
    this.#output = new Output(onLine);
  }

  /** Whether the opening marker has arrived. */
  get hasCommandBegun(): boolean {
    return this.#part !== 'login';
  }

  /** What the host has printed so far. It is discarded when the command begins. */
  get loginText(): string {
    return this.hasCommandBegun ? '' : this.#pending;
  }

  /** The exit code of the command, once the closing marker of stdout has arrived. */
  get exit(): number | undefined {
    const code = this.#part === 'logout' ? /^(\d+)>/.exec(this.#pending)?.[1] : undefined;
    return code === undefined ? undefined : Number(code);
  }

  /** See `LoginCheck`. It goes into the next command line, so nothing but two numbers is accepted. */
  get loginChecksum(): string | undefined {
    return this.#part === 'logout' ? /^\d+><(\d+ \d+)>/.exec(this.#pending)?.[1] : undefined;
  }

  /** The host has not run the command, because a new login would differ from this one. */
  get isLoginOutdated(): boolean {
    return this.#part === 'logout' && this.#pending.startsWith('outdated>');
  }

  push(text: string): void {
    this.#pending += text;
    if (this.#part === 'login') this.#skipLogin();
    if (this.#part === 'command') this.#passOn();
    if (this.#part === 'logout') this.#pending = this.#pending.slice(0, KEPT_CHARACTERS);
  }

  /** See `Output.end`. */
  end(): string {
    if (this.#part === 'command') this.#output.push(this.#pending);
    return this.#output.end();
  }

  #skipLogin(): void {
    const markerAt = this.#pending.indexOf(this.#openingMarker);
    if (markerAt >= 0) this.#part = 'command';
    this.#pending = this.#pending.slice(
      markerAt >= 0 ? markerAt + this.#openingMarker.length : -KEPT_CHARACTERS,
    );
  }

  #passOn(): void {
    const text = this.#pending;
    const markerAt = text.indexOf(this.#closingMarker);
    if (markerAt >= 0) {
      this.#part = 'logout';
      this.#pending = text.slice(markerAt + this.#closingMarker.length);
      this.#output.push(text.slice(0, markerAt));
      return;
    }
    // The marker may be split between two chunks.
    const lastBracketAt = text.lastIndexOf('<');
    const safeLength =
      lastBracketAt >= 0 && this.#closingMarker.startsWith(text.slice(lastBracketAt))
        ? lastBracketAt
        : text.length;
    this.#pending = text.slice(safeLength);
    this.#output.push(text.slice(0, safeLength));
  }
}
