/** The certificate authorities that outgoing connections trust. Verification is never switched off. */
import { getCACertificates } from 'node:tls';

/**
 * Node's built-in authorities, those of the operating system, and `ca` (PEM). Node alone ignores the system's, so it
 * would reject servers that curl accepts. The first call reads hundreds of files: call this only if TLS is needed.
 */
export function trustedAuthorities(ca?: string): string[] {
  const own = ca === undefined ? [] : [ca];
  return [...new Set([...getCACertificates('default'), ...getCACertificates('system'), ...own])];
}
