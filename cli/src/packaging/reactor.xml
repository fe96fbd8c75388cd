<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>topology</groupId>
  <artifactId>generated.packages</artifactId>
  <version>0</version>
  <packaging>pom</packaging>

  <modules>
    <module>runtime</module>
    <module>library</module>
  </modules>
</project>
