<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.github.ottla</groupId><artifactId>ottla-parent</artifactId><version>0.0.0</version></parent>
  <artifactId>ottla-junit</artifactId>
  <name>Ottla for JUnit</name>
</project>
