<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <!-- The parent adds the generated library, and builds target/service.jar. -->
  <parent>
    <groupId>topology</groupId>
    <artifactId>generated.services</artifactId>
    <version>0</version>
    <relativePath>../../generated/java/reactor</relativePath>
  </parent>
  <artifactId>checkout</artifactId>

  <properties>
    <main.class>fraud.checkout.Main</main.class>
    <maven.compiler.release>25</maven.compiler.release>
  </properties>

  <dependencies>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-jdk14</artifactId>
      <scope>runtime</scope>
    </dependency>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>
</project>
