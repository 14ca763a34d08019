/** The certificate authorities that outgoing connections trust. Only a pinned fingerprint replaces their verification. */
import { createSecureContext, getCACertificates, type SecureContext } from 'node:tls';

export interface TlsSettings {
  /** CA certificates (PEM) to trust in addition to the system's. */
  readonly ca?: string | undefined;
  /** SHA-256 fingerprints such as `AB:CD:…`. The server's certificate must have one of them, and nothing else about it is checked. */
  readonly fingerprints?: readonly string[] | undefined;
  /** Client certificate (PEM). */
  readonly certificate?: { readonly cert: string; readonly key: string } | undefined;
}

const contexts = new Map<string | undefined, SecureContext>();

/** Shared per CA, because parsing all authorities for each connection would block the event loop. */
export function secureContextOf({ ca, certificate }: TlsSettings): SecureContext {
  if (certificate) return createSecureContext({ ca: trustedAuthorities(ca), ...certificate });
  return contexts.getOrInsertComputed(ca, () => createSecureContext({ ca: trustedAuthorities(ca) }));
}

/**
 * Node's built-in authorities, those of the operating system, and `ca` (PEM). Node alone ignores the system's, so it
 * would reject servers that curl accepts. The first call reads hundreds of files: call this only if TLS is needed.
 */
export function trustedAuthorities(ca?: string): string[] {
  const own = ca === undefined ? [] : [ca];
  return [...new Set([...getCACertificates('default'), ...getCACertificates('system'), ...own])];
}
