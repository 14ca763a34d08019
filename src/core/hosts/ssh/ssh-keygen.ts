/** Generation of SSH keys, for machines without OpenSSH. */
import ssh2 from 'ssh2';

/** An Ed25519 key pair in the formats of OpenSSH. */
export function generateKeyPair(comment: string): { readonly private: string; readonly public: string } {
  return ssh2.utils.generateKeyPairSync('ed25519', { comment });
}
