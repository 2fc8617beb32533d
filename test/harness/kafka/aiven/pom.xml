<?xml version="1.0" encoding="UTF-8"?>
<!-- Aiven's tiered storage plug-in for Apache Kafka, with its file system backend. aiven-plug-in.ts downloads it. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>sluice.test</groupId>
  <artifactId>aiven-plug-in</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <properties>
    <!-- aiven-plug-in.ts sets the release. -->
    <aiven.version>1.0.0</aiven.version>
  </properties>
  <dependencies>
    <dependency>
      <groupId>io.aiven</groupId>
      <artifactId>tiered-storage-for-apache-kafka-core</artifactId>
      <version>${aiven.version}</version>
    </dependency>
    <dependency>
      <groupId>io.aiven</groupId>
      <artifactId>tiered-storage-for-apache-kafka-storage-filesystem</artifactId>
      <version>${aiven.version}</version>
    </dependency>
  </dependencies>
</project>
