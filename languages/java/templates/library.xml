<?xml version="1.0" encoding="UTF-8"?>
<!-- {{header}} -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  {{coordinates}}
  <description>{{description}}</description>

  {{license}}

  <properties>
    {{properties}}
  </properties>

  <dependencies>
    {{dependencies}}
  </dependencies>

  <build>
    <plugins>
      {{plugins}}
      {{protoc}}
    </plugins>
  </build>
</project>
