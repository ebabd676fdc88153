package io.github.ottla.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.*;
import java.nio.file.attribute.PosixFilePermissions;

/** Finds the program: in OTTLA_PROGRAM, in the jar of this platform, or on the PATH. */
final class Program {
  private static final String PLATFORM =
      (System.getProperty("os.name").startsWith("Mac") ? "osx" : System.getProperty("os.name").toLowerCase())
          + "-" + System.getProperty("os.arch").replace("amd64", "x86_64").replace("aarch64", "aarch_64");
  static final String HOW_TO_INSTALL = "add the test dependency io.github.ottla:ottla-program with the classifier "
      + PLATFORM + " and the version of ottla-junit, or name the program in OTTLA_PROGRAM";

  final String path;
  final String place;

  private Program(String path, String place) {
    this.path = path;
    this.place = place;
  }

  static synchronized Program find() {
    String named = System.getenv("OTTLA_PROGRAM");
    if (named != null && !named.isEmpty()) return new Program(named, "in OTTLA_PROGRAM");
    String resource = "/io/github/ottla/" + PLATFORM + "/ottla";
    try (InputStream checksum = Program.class.getResourceAsStream(resource + ".sha256")) {
      if (checksum == null) return new Program("ottla", "on the class path and on the PATH");
      return new Program(unpack(resource, new String(checksum.readAllBytes(), UTF_8)).toString(), "on the class path");
    } catch (IOException e) {
      throw new OttlaException("cannot unpack the program: " + e + "; set XDG_CACHE_HOME to a directory that can be written", e);
    }
  }

  private static Path unpack(String resource, String checksum) throws IOException {
    String cache = System.getenv().getOrDefault("XDG_CACHE_HOME", "");
    Path program = Path.of(cache.isEmpty() ? System.getProperty("user.home") + "/.cache" : cache, "ottla", checksum, "ottla");
    if (Files.isExecutable(program)) return program;
    Path part = Files.createTempFile(Files.createDirectories(program.getParent()), "ottla", ".part");
    try (InputStream bytes = Program.class.getResourceAsStream(resource)) {
      Files.copy(bytes, part, StandardCopyOption.REPLACE_EXISTING);
      Files.setPosixFilePermissions(part, PosixFilePermissions.fromString("rwxr-xr-x"));
      return Files.move(part, program, StandardCopyOption.ATOMIC_MOVE); // another JVM may do the same
    } finally {
      Files.deleteIfExists(part);
    }
  }
}
