<plugin>
  <groupId>io.github.ascopes</groupId>
  <artifactId>protobuf-maven-plugin</artifactId>
  <version>${protobuf-plugin.version}</version>
  <configuration>
    <protocVersion>${protoc.version}</protocVersion>
    <!-- A directory for each version of the files, so that the class of a removed message is not compiled. -->
    <outputDirectory>${project.build.directory}/protobuf/{{digest}}</outputDirectory>
    <!-- Only the standard files are imported, in the version of protoc. -->
    <ignoreProjectDependencies>true</ignoreProjectDependencies>
    <importDependencies>
      <importDependency>
        <groupId>com.google.protobuf</groupId>
        <artifactId>protobuf-java</artifactId>
        <version>${protoc.version}</version>
      </importDependency>
    </importDependencies>
  </configuration>
  <executions>
    <execution>
      <goals>
        <goal>generate</goal>
      </goals>
    </execution>
  </executions>
</plugin>
