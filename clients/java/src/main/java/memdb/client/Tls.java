package memdb.client;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertPathBuilderException;
import java.security.cert.CertPathValidatorException;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateExpiredException;
import java.security.cert.CertificateFactory;
import java.security.cert.CertificateNotYetValidException;
import java.util.Arrays;
import java.util.Objects;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;

/** Holds the trusted certificates, and starts TLS on connected sockets. The threads of all connections share it. */
final class Tls {
  private record Trust(byte[] pem, SSLContext context) {}

  /** Null unless the URL names a file of authorities. */
  private final Path caFile;
  /** Null where certificates must name the host that is dialed. */
  private final String serverName;
  private volatile Trust trust;

  /** Trusts the authorities of the file, or else the context, or else those that the runtime knows. */
  Tls(Path caFile, SSLContext given, String serverName) {
    this.caFile = caFile;
    this.serverName = serverName;
    try {
      trust = caFile != null
          ? trusting(Files.readAllBytes(caFile))
          : new Trust(null, given != null ? given : SSLContext.getDefault());
    } catch (IOException | GeneralSecurityException unusable) {
      String what = caFile == null ? "The default SSLContext" : "The file of trusted authorities, " + caFile + ",";
      throw Failures.at(null, ErrorCode.BAD_REQUEST, what + " cannot be used: " + unusable + ".", unusable).here();
    }
  }

  /** Throws MemDbException for what TLS refuses, and IOException for failures of the network. */
  Socket secure(Socket plain, Address address) throws IOException {
    String name = serverName == null ? address.host() : serverName;
    SSLSocket socket = (SSLSocket) context().getSocketFactory().createSocket(plain, name, address.port(), true);
    SSLParameters parameters = socket.getSSLParameters();
    // Without this a socket accepts a trusted certificate of any name.
    parameters.setEndpointIdentificationAlgorithm("HTTPS");
    socket.setSSLParameters(parameters);
    try {
      socket.startHandshake();
      return socket;
    } catch (SSLException failure) {
      if (causes(failure).anyMatch(cause -> cause instanceof IOException && !(cause instanceof SSLException))) {
        throw failure;
      }
      throw Failures.at(address, ErrorCode.TLS_FAILED, advice(address, failure), failure);
    }
  }

  /** The file is read again for each connection, so that it can be renewed. */
  private SSLContext context() {
    if (caFile == null) return trust.context();
    try {
      byte[] pem = Files.readAllBytes(caFile);
      if (!Arrays.equals(pem, trust.pem())) trust = trusting(pem);
    } catch (IOException | GeneralSecurityException halfWritten) {
      // The file may be half written, so the certificates that it had before stay trusted.
    }
    return trust.context();
  }

  private static Trust trusting(byte[] pem) throws IOException, GeneralSecurityException {
    KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
    store.load(null, null);
    CertificateFactory certificates = CertificateFactory.getInstance("X.509");
    for (Certificate authority : certificates.generateCertificates(new ByteArrayInputStream(pem))) {
      store.setCertificateEntry("authority " + store.size(), authority);
    }
    if (store.size() == 0) throw new CertificateException("it holds no certificate in PEM");
    TrustManagerFactory managers = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    managers.init(store);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(null, managers.getTrustManagers(), null);
    return new Trust(pem, context);
  }

  /** Chooses the advice by the types of the causes, since their messages differ between Java releases. */
  private static String advice(Address address, SSLException failure) {
    String certificate = "The certificate of " + address;
    if (has(failure, CertificateExpiredException.class)) {
      return certificate + " has expired: renew the file that tls.cert names there. If it is new, check the"
          + " clock here.";
    }
    if (has(failure, CertificateNotYetValidException.class)) {
      return certificate + " is not valid yet: check the clocks here and where it was made.";
    }
    if (has(failure, CertPathBuilderException.class) || has(failure, CertPathValidatorException.class)) {
      return certificate + " is not signed by anybody trusted here: name the file of the authority that signed it,"
          + " ca=FILE in the URL.";
    }
    if (has(failure, CertificateException.class)) {
      return certificate + " is refused (" + failure.getMessage() + "): it must name the host that is dialed, an IP"
          + " address as \"IP:...\" among its subjectAltNames.";
    }
    if (failure instanceof SSLHandshakeException) {
      return "TLS with " + address + " failed: " + failure.getMessage() + ".";
    }
    return address + " does not speak TLS (" + failure.getMessage() + "): set tls.cert and tls.key there, or leave"
        + " tls=true and ca=FILE out of the URL.";
  }

  private static boolean has(Throwable failure, Class<? extends Throwable> type) {
    return causes(failure).anyMatch(type::isInstance);
  }

  private static Stream<Throwable> causes(Throwable failure) {
    return Stream.iterate(failure, Objects::nonNull, Throwable::getCause);
  }
}
