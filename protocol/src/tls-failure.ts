import { MemDbError } from './errors.js';
import { appendHandshakeError } from './handshake-messages.js';
import { Opcode } from './opcodes.js';
import { OutgoingBuffer } from './outgoing-buffer.js';

/** Error codes for a certificate that no trusted authority has signed. */
const UNTRUSTED_CERTIFICATE_CODES: ReadonlySet<string> = new Set([
  'CERT_SIGNATURE_FAILURE',
  'CERT_UNTRUSTED',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'INVALID_CA',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
]);

/** OpenSSL's error codes for received bytes that are not TLS. */
const NOT_TLS_ERROR_CODES: ReadonlySet<string> = new Set([
  'ERR_SSL_PACKET_LENGTH_TOO_LONG',
  'ERR_SSL_RECORD_LAYER_FAILURE',
  'ERR_SSL_UNEXPECTED_MESSAGE',
  'ERR_SSL_WRONG_VERSION_NUMBER',
]);

/**
 * Turns a socket's TLS error into a message with advice; undefined for other errors, such as those of the network.
 * Only the error's `code` decides, never its text.
 */
export function tlsFailure(address: string, error: Error | undefined): MemDbError | undefined {
  const code = error !== undefined && 'code' in error ? String(error.code) : '';
  const sentence = tlsErrorMessage(code, address, error?.message ?? '');
  return sentence === undefined ? undefined : new MemDbError('tls-failed', sentence, { node: address, cause: error });
}

function tlsErrorMessage(code: string, address: string, message: string): string | undefined {
  if (UNTRUSTED_CERTIFICATE_CODES.has(code)) {
    return `The certificate of ${address} is not signed by anybody trusted here (${code}): name the file of the authority that signed it, ca=FILE in a URL or tls.ca in a configuration.`;
  }
  if (NOT_TLS_ERROR_CODES.has(code)) {
    return `${address} does not speak TLS: set tls.cert and tls.key there, or leave tls=true and ca=… out of the URL.`;
  }
  switch (code) {
    case 'CERT_HAS_EXPIRED':
      return `The certificate of ${address} has expired: renew the file that tls.cert names there, which the node picks up by itself. If it is new, check the clock here.`;
    case 'CERT_NOT_YET_VALID':
      return `The certificate of ${address} is not valid yet: check the clocks here and where it was made.`;
    case 'CERT_REVOKED':
      return `The certificate of ${address} was revoked: put a new one into the file that tls.cert names there.`;
    case 'ERR_TLS_CERT_ALTNAME_INVALID':
      return `The certificate of ${address} is for another name (${message}): it must name the host that is dialed, an IP address as "IP:…" among its subjectAltNames.`;
    default:
      return undefined;
  }
}

/** Whether `view` begins like a TLS handshake (record type 22, version 3). No handshake frame has such a length. */
export function beginsTls(view: DataView, start: number): boolean {
  return view.byteLength - start >= 2 && view.getUint8(start) === 0x16 && view.getUint8(start + 1) === 3;
}

/** The unencrypted error frame that a TLS node sends to a peer that dialed it without TLS. */
export function tlsWantedFrame(): Uint8Array {
  return refusalFrame('This node speaks TLS: add tls=true to the URL; for a node, set tls.cert and tls.key there too.');
}

/**
 * The error frame that a node without TLS sends to a peer that dialed with TLS. The peer only sees that it is not TLS.
 */
export function tlsUnknownFrame(): Uint8Array {
  return refusalFrame('This node does not speak TLS.');
}

function refusalFrame(message: string): Uint8Array {
  const out = new OutgoingBuffer();
  appendHandshakeError(out, Opcode.hello, { code: 'tls-failed', message });
  return out.bytes.slice(0, out.end);
}
