<!-- An old release of Kafka's Java client. ../../fetched.py sets the property `kafka`. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>ottla.test</groupId>
  <artifactId>old-client</artifactId>
  <version>1</version>
  <packaging>pom</packaging>

  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka-clients</artifactId>
      <version>${kafka}</version>
    </dependency>
  </dependencies>
</project>
