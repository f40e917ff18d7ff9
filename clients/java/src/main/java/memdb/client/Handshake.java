package memdb.client;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.InvalidKeyException;
import java.security.KeyFactory;
import java.security.MessageDigest;
import java.security.spec.NamedParameterSpec;
import java.security.spec.XECPrivateKeySpec;
import java.security.spec.XECPublicKeySpec;
import java.util.Arrays;
import java.util.UUID;
import java.util.function.Consumer;
import javax.crypto.KeyAgreement;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/** The dialing side of the handshake (protocol/PROTOCOL.md#handshake), without any I/O. */
final class Handshake {
  static final UUID NO_CLUSTER = new UUID(0, 0);
  private static final int ROLE_CLIENT = 1;
  private static final int KEY_BYTES = 32;
  private static final int WELCOME_BYTES_WITHOUT_PROOF = 116;
  private static final byte[] BASE_POINT = Arrays.copyOf(new byte[] {9}, KEY_BYTES);

  /** The authenticated node. Its number is 0, and its cluster is NO_CLUSTER, until the cluster is bootstrapped. */
  record Peer(int number, int features, UUID clusterId) {
    boolean isDiskless() {
      return (features & Wire.FEATURE_DISKLESS) != 0;
    }
  }

  /** What each side sends to show that it knows the secret. */
  record Proofs(byte[] server, byte[] client) {}

  /** {@code proof} is the body of the frame that answers the welcome. */
  record Welcomed(Peer peer, byte[] proof) {}

  private final String keyId;
  private final byte[] secret;
  private final UUID clusterId;
  private final byte[] scalar = new byte[KEY_BYTES];
  final byte[] hello;
  /** The node, if {@link #onWelcome} refused it only because it is of another cluster. */
  Peer stranger;

  /** {@code clusterId} is the cluster that is expected, or NO_CLUSTER for any. {@code random} fills an array. */
  Handshake(String keyId, byte[] secret, UUID identity, UUID clusterId, Consumer<byte[]> random) {
    this.keyId = keyId;
    this.secret = secret;
    this.clusterId = clusterId;
    byte[] nonce = new byte[KEY_BYTES];
    random.accept(scalar);
    random.accept(nonce);
    hello = new BodyWriter(118 + keyId.length())
        .u8(Wire.VERSION).u8(Wire.FORMAT_HIGHEST).u8(ROLE_CLIENT).u8(keyId.length()).u32(Wire.FEATURES)
        .bytes(bytes(clusterId)).bytes(bytes(identity))
        .zeros(12) // Only nodes have a generation and a boot nonce.
        .bytes(publicKey(scalar)).bytes(nonce).bytes(keyId.getBytes(US_ASCII))
        .u16(0) // Only nodes have an address.
        .finish();
  }

  /** Takes the body of the welcome. Throws MemDbException if the client must not use this node. */
  Welcomed onWelcome(byte[] welcome) {
    BodyReader body = new BodyReader(welcome, 0, welcome.length);
    int version = body.u8();
    body.zeros(1);
    Peer peer = new Peer(body.u16(), (int) body.u32(), body.uuid());
    body.skip(28); // Identity, generation and boot nonce matter to other nodes.
    byte[] publicKey = body.bytes(KEY_BYTES);
    body.skip(KEY_BYTES); // The nonce counts as a part of the transcript.
    byte[] proof = body.finish(body.bytes(KEY_BYTES));
    Proofs proofs = proofs(secret, agree(scalar, publicKey), hello, welcome);
    if (!MessageDigest.isEqual(proofs.server(), proof)) {
      throw new MemDbException(ErrorCode.AUTHENTICATION_FAILED, "The node did not prove that it knows key " + keyId
          + ". Check the key id, the secret and the address: each role has keys of its own.");
    }
    if (version < Wire.VERSION || version > Wire.FORMAT_HIGHEST) {
      throw new MemDbException(ErrorCode.UNSUPPORTED_VERSION,
          "The node chose protocol version " + version + ", offered were up to " + Wire.FORMAT_HIGHEST + ".");
    }
    if ((peer.features() & ~Wire.FEATURES) != 0) throw new MalformedException("features that were not offered");
    if (!clusterId.equals(NO_CLUSTER) && !peer.clusterId().equals(NO_CLUSTER) && !clusterId.equals(peer.clusterId())) {
      stranger = peer;
      throw new MemDbException(ErrorCode.WRONG_CLUSTER,
          "The node belongs to cluster " + peer.clusterId() + ", expected is " + clusterId + ". Check the seeds.");
    }
    return new Welcomed(peer, proofs.client());
  }

  /** The body of a handshake frame. Throws the node's refusal, always as not applied. */
  static byte[] bodyOf(Frame frame, int opcode) {
    if (frame.has(Wire.FLAG_ERROR)) {
      MemDbException said = frame.body().error();
      throw new MemDbException(
          said.code(), said.getMessage(), Outcome.NOT_APPLIED, said.isRetryable(), said.node().orElse(null), null);
    }
    if (frame.opcode() != opcode || (frame.flags() | frame.correlation() | frame.counter() | frame.epoch()) != 0) {
      throw new MalformedException("a frame that is not due in the handshake");
    }
    return frame.body().bytes(frame.body().remaining());
  }

  /** The frame that reports to the node, for its log, why the client ends the handshake. */
  static OutgoingFrame refusal(ErrorCode code) {
    byte[] message = "The dialing side refused the handshake.".getBytes(US_ASCII);
    byte[] body =
        new BodyWriter(8 + message.length).u16(code.number).zeros(4).u16(message.length).bytes(message).finish();
    return new OutgoingFrame(Wire.WELCOME, Wire.FLAG_REPLY | Wire.FLAG_ERROR, body);
  }

  static Proofs proofs(byte[] secret, byte[] shared, byte[] hello, byte[] welcome) {
    try {
      MessageDigest sha = MessageDigest.getInstance("SHA-512");
      sha.update("memdb handshake v1".getBytes(US_ASCII));
      sha.update(hello);
      sha.update(welcome, 0, WELCOME_BYTES_WITHOUT_PROOF);
      byte[] transcript = sha.digest();
      sha.update(secret);
      sha.update(shared);
      Mac mac = Mac.getInstance("HmacSHA512");
      mac.init(new SecretKeySpec(sha.digest(transcript), "HmacSHA512"));
      return new Proofs(proof(mac, "server", transcript), proof(mac, "client", transcript));
    } catch (GeneralSecurityException missing) {
      throw lacking(missing);
    }
  }

  static byte[] publicKey(byte[] scalar) {
    return agree(scalar, BASE_POINT);
  }

  static byte[] agree(byte[] scalar, byte[] point) {
    // The JDK takes a public key as a number. On the wire it is little-endian, and its top bit does not count.
    byte[] bigEndian = new byte[KEY_BYTES];
    for (int at = 0; at < KEY_BYTES; at++) bigEndian[at] = point[KEY_BYTES - 1 - at];
    bigEndian[0] &= 0x7f;
    try {
      KeyFactory keys = KeyFactory.getInstance("X25519");
      KeyAgreement agreement = KeyAgreement.getInstance("X25519");
      agreement.init(keys.generatePrivate(new XECPrivateKeySpec(NamedParameterSpec.X25519, scalar)));
      XECPublicKeySpec other = new XECPublicKeySpec(NamedParameterSpec.X25519, new BigInteger(1, bigEndian));
      agreement.doPhase(keys.generatePublic(other), true);
      return agreement.generateSecret();
    } catch (InvalidKeyException lowOrder) {
      String message = "The other side sent a public key of low order.";
      throw Failures.at(null, ErrorCode.AUTHENTICATION_FAILED, message, lowOrder);
    } catch (GeneralSecurityException missing) {
      throw lacking(missing);
    }
  }

  private static byte[] proof(Mac mac, String label, byte[] transcript) {
    mac.update(label.getBytes(US_ASCII));
    return Arrays.copyOf(mac.doFinal(transcript), KEY_BYTES);
  }

  private static byte[] bytes(UUID id) {
    return ByteBuffer.allocate(16).putLong(id.getMostSignificantBits()).putLong(id.getLeastSignificantBits()).array();
  }

  private static MemDbException lacking(GeneralSecurityException cause) {
    String message = "This Java runtime lacks X25519 or HMAC-SHA-512: " + cause.getMessage()
        + ". An image that jlink makes needs the module jdk.crypto.ec.";
    return Failures.at(null, ErrorCode.AUTHENTICATION_FAILED, message, cause);
  }
}
