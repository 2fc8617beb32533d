<?xml version="1.0" encoding="UTF-8"?>
<!-- MirrorMaker 2. mirror-maker.ts downloads it. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>sluice.test</groupId>
  <artifactId>mirror-maker-runtime</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <properties>
    <!-- mirror-maker.ts sets the release. -->
    <kafka.version>4.4.0</kafka.version>
  </properties>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>connect-mirror</artifactId>
      <version>${kafka.version}</version>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
      <version>1.7.36</version>
    </dependency>
  </dependencies>
</project>
