<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>local.sluice</groupId>
    <artifactId>sluice-parent</artifactId>
    <version>0.11.0</version>
  </parent>
  <artifactId>sluice-platform</artifactId>
  <packaging>pom</packaging>
  <description>Sluice's standalone archive, in one jar per platform.</description>
  <build>
    <plugins>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <executions>
          <execution>
            <goals>
              <goal>jar</goal>
            </goals>
            <configuration>
              <classesDirectory>contents</classesDirectory>
              <classifier>${sluice.platform}</classifier>
              <addDefaultExcludes>false</addDefaultExcludes>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
