import { savedText } from '../../config/saved-text.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { decryptFile } from './age-payload.js';

/** Encryption in the format of age. No message quotes a recipient or an identity that is invalid: it may be a secret. */

export interface Encryption {
  /** Sorted, and each once. */
  readonly recipients: readonly string[];
  encrypt(bytes: Uint8Array): Promise<Uint8Array>;
}

/** Decrypts an object into `content`, which has its length, and leaves out damaged chunks. False if no identity opens it. */
export type Decryption = (stored: Uint8Array, content: Uint8Array) => Promise<boolean>;

export interface IdentityFile {
  readonly path: string;
  readonly bytes: Uint8Array;
}

const IDENTITY_PREFIX = /AGE-SECRET-KEY-/i;
/** A type other than X25519 and the post-quantum one. The library encrypts to some of those, and decrypts none. */
const FOREIGN_RECIPIENT = /^(ssh-|age1(?!pq1)[a-z0-9-]{1,24}1)/;

export function looksLikeIdentity(text: string): boolean {
  return IDENTITY_PREFIX.test(text);
}

/** Each text has one or more recipients, between commas or blanks. Throws `CliError` if one is invalid. */
export async function encryptionTo(texts: readonly string[]): Promise<Encryption> {
  const encrypter = new (await import('age-encryption')).Encrypter();
  const recipients = [
    ...new Set(
      texts.flatMap((text) =>
        text
          .trim()
          .toLowerCase()
          .split(/[\s,]+/),
      ),
    ),
  ].sort();
  if (recipients.some((recipient) => FOREIGN_RECIPIENT.test(recipient))) {
    const message =
      '--encrypt-to was given the recipient of a hardware key, a plugin or SSH, whose backups `memdb restore` could not open. Make an identity with age-keygen, and give its recipient; you can encrypt that identity to your other key';
    throw new CliError('bad-recipient', ExitCode.usage, message);
  }
  try {
    for (const recipient of recipients) encrypter.addRecipient(recipient);
  } catch {
    const message = recipients.some(looksLikeIdentity)
      ? '--encrypt-to was given an identity, which is secret and should not be on this machine. Give its recipient, which `age-keygen -y FILE` prints'
      : '--encrypt-to takes a recipient of age, which begins with age1; `age-keygen -y FILE` prints that of an identity. Is a character missing or wrong?';
    throw new CliError('bad-recipient', ExitCode.usage, message);
  }
  return { recipients, encrypt: (bytes) => encrypter.encrypt(bytes) };
}

/** Throws `CliError` if a file has no identity, or an invalid one. */
export async function decryptionWith(files: readonly IdentityFile[]): Promise<Decryption> {
  const decrypter = new (await import('age-encryption')).Decrypter();
  for (const { path, bytes } of files) {
    const lines = savedText(bytes)
      .split(/\r\n?|\n/)
      .map((line) => line.trim());
    if (!lines.some(looksLikeIdentity) && lines.some((line) => /^AGE-PLUGIN-/i.test(line))) {
      const message = `${path} has the identity of a plugin of age, and memdb runs none. Give an identity that age-keygen wrote`;
      throw new CliError('bad-identity', ExitCode.failed, message);
    }
    if (!lines.some(looksLikeIdentity)) {
      const message = `${path} has no identity. Give a file that age-keygen wrote, with a line that begins with AGE-SECRET-KEY-; if it has a passphrase, decrypt it first`;
      throw new CliError('bad-identity', ExitCode.failed, message);
    }
    for (const [index, line] of lines.entries()) {
      try {
        if (looksLikeIdentity(line) && !line.startsWith('#')) decrypter.addIdentity(line.toUpperCase());
      } catch {
        const message = `line ${index + 1} of ${path} is no valid identity: a character is missing or wrong`;
        throw new CliError('bad-identity', ExitCode.failed, message);
      }
    }
  }
  return (stored, content) => decryptFile(stored, content, (header) => decrypter.decryptHeader(header));
}
