package memdb.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.source.util.JavacTask;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;
import javax.tools.DiagnosticCollector;
import javax.tools.JavaCompiler;
import javax.tools.JavaFileObject;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;

/** Rules for the sources of the client. */
class SourcesTest {
  private final File[] sources = new File("src/main/java/memdb/client").listFiles();

  /**
   * The build has doclint check the comments that are there. Its check of missing ones also wants a tag for each
   * parameter.
   */
  @Test
  void everythingPublicHasAComment() throws IOException {
    JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
    DiagnosticCollector<JavaFileObject> found = new DiagnosticCollector<>();
    List<String> options = List.of("-Xdoclint:missing/protected", "-Xmaxwarns", "100000", "-proc:none");
    try (StandardJavaFileManager files = compiler.getStandardFileManager(found, Locale.ROOT, UTF_8)) {
      ((JavacTask) compiler.getTask(null, files, found, options, null, files.getJavaFileObjects(sources))).analyze();
    }
    Map<Boolean, List<String>> findings = found.getDiagnostics().stream()
        .map(one -> one.getSource().getName() + ":" + one.getLineNumber() + ": " + one.getMessage(Locale.ROOT))
        .collect(Collectors.partitioningBy(finding -> finding.contains(": no @")));
    assertFalse(findings.get(true).isEmpty(), "doclint did not run");
    assertEquals(List.of(), findings.get(false));
  }

  /** Before Java 24 a virtual thread that waits inside a monitor keeps its carrier. */
  @Test
  void nothingIsSynchronized() throws IOException {
    for (File source : sources) {
      assertFalse(Files.readString(source.toPath()).contains("synchronized"), source.getName());
    }
  }
}
