/** Compares strings in an order that is the same on every machine. To sort names for display, use `byName`. */

/** Compares by UTF-16 code unit, which is many times faster than by locale. Times in ISO 8601 sort correctly. */
export function compareText(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}
