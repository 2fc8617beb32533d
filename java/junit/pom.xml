<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>local.sluice</groupId>
    <artifactId>sluice-parent</artifactId>
    <version>0.11.0</version>
  </parent>
  <artifactId>sluice-junit</artifactId>
  <description>A JUnit extension that gives each test an empty Kafka-compatible cluster.</description>
  <!-- Add no library here: its version could conflict with the application's. -->
  <dependencies>
    <dependency>
      <groupId>local.sluice</groupId>
      <artifactId>sluice-platform</artifactId>
      <version>${project.version}</version>
      <classifier>${sluice.platform}</classifier>
      <scope>runtime</scope>
    </dependency>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter-api</artifactId>
      <!-- The oldest supported version, which is that of Spring Boot 3.0. -->
      <version>5.9.1</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>
</project>
