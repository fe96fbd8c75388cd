<?xml version="1.0" encoding="UTF-8"?>
<!-- The classes that Strimzi's operators read resources into, of the oldest release that exports are for. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>topology</groupId>
  <artifactId>strimzi</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>io.strimzi</groupId>
      <artifactId>api</artifactId>
      <version>0.49.1</version>
    </dependency>
  </dependencies>
</project>
