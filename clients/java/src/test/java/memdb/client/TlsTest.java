package memdb.client;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static memdb.client.Checks.refusal;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** test/system/java/java.long.test.ts starts the servers, and passes their URLs and two authorities as properties. */
class TlsTest {
  @TempDir
  Path directory;

  @BeforeAll
  static void hasServers() {
    assumeTrue(System.getProperty("tls.good") != null, "test/system/java/java.long.test.ts starts the servers of these tests");
  }

  @Test
  void longValuesAndManyRequestsGoOverTls() throws IOException {
    try (MemDb db = patient(trusting("tls.good", "tls.authority")).connect()) {
      String value = "v".repeat(3_000_000);
      List<CompletableFuture<Void>> writes =
          IntStream.range(0, 500).mapToObj(at -> db.async().set("k" + at, "v")).toList();
      db.set("long", value);
      writes.forEach(Checks::result);
      assertEquals(Optional.of(value), db.get("long"));
    }
  }

  @Test
  void aCertificateMustBeTrustedAndValid() throws IOException {
    fails("not signed by anybody trusted here", patient(trusting("tls.good", "tls.stranger")));
    fails("not signed by anybody trusted here", patient(System.getProperty("tls.good") + "?tls=true"));
    fails("has expired", patient(trusting("tls.expired", "tls.authority")));
  }

  @Test
  void aCertificateMustNameTheHostOrTheServerName() throws IOException {
    String misnamed = trusting("tls.misnamed", "tls.authority");
    fails("subjectAltNames", patient(misnamed));
    fails("subjectAltNames", patient(misnamed).serverName("other.example"));
    try (MemDb db = patient(misnamed).serverName("elsewhere.example").connect()) {
      assertFalse(db.contains("k"));
    }
  }

  @Test
  void aContextOfTheProgramIsUsedAndNamesAreCheckedAllTheSame() throws IOException, GeneralSecurityException {
    KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
    store.load(null, null);
    InputStream pem = new ByteArrayInputStream(System.getProperty("tls.authority").getBytes(US_ASCII));
    store.setCertificateEntry("authority", CertificateFactory.getInstance("X.509").generateCertificate(pem));
    TrustManagerFactory managers = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    managers.init(store);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(null, managers.getTrustManagers(), null);
    patient(System.getProperty("tls.good")).tls(context).connect().close();
    fails("subjectAltNames", patient(System.getProperty("tls.misnamed")).tls(context));
  }

  @Test
  void theFileOfAuthoritiesIsReadAgainForEachConnection() throws IOException {
    Engine engine = patient(trusting("tls.good", "tls.stranger")).build();
    trusting("tls.good", "tls.authority");
    engine.open();
    try (MemDb db = new MemDb(engine)) {
      Files.writeString(directory.resolve("who signs.pem"), "half a fi");
      engine.loop.run(() -> List.copyOf(engine.links).forEach(Link::drain));
      assertFalse(db.contains("absent"));
      assertEquals(1, db.statistics().reconnects());
    }
  }

  @Test
  void aClientWithoutTlsIsToldToUseIt() {
    fails("add tls=true", patient(System.getProperty("tls.good")));
  }

  private String trusting(String server, String authority) throws IOException {
    Path file = Files.writeString(directory.resolve("who signs.pem"), System.getProperty(authority));
    return System.getProperty(server) + "?ca=" + file.toString().replace(" ", "%20");
  }

  private static ClientBuilder patient(String url) {
    return MemDb.builder(url).connectTimeout(Checks.PATIENCE).timeout(Checks.PATIENCE);
  }

  private static void fails(String advice, ClientBuilder builder) {
    Checks.says(advice, refusal(ErrorCode.TLS_FAILED, builder::connect));
  }
}
