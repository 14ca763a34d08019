/** Caches `Intl` date formats, because creating one takes far longer than using it. */

/** Returns the format for a time zone. That throws a RangeError for an unknown zone. */
export function formatPerZone(
  locale: string,
  options: Intl.DateTimeFormatOptions,
): (zone: string) => Intl.DateTimeFormat {
  const formats = new Map<string, Intl.DateTimeFormat>();
  return (zone) =>
    formats.getOrInsertComputed(zone, () => new Intl.DateTimeFormat(locale, { ...options, timeZone: zone }));
}
