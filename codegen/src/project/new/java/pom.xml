<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>{{package}}</groupId>
  <artifactId>{{name}}-workspace</artifactId>
  <version>0.1.0-SNAPSHOT</version>
  <packaging>pom</packaging>

  <modules>
    <!-- `topology generate` lists the generated library and every Java service in this module. -->
    <module>generated/java/reactor</module>
  </modules>
</project>
