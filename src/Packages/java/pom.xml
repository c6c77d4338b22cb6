<?xml version="1.0" encoding="UTF-8"?>
<!-- Describes the jar, which eng/pack/jar.sh builds. Spring, the servlet API and the driver are the application's. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>ccr</groupId>
  <artifactId>ccr-client</artifactId>
  <version>@VERSION@</version>
  <description>Joins JDBC, servlets and Spring to the transactions of ccr-sidecar.</description>
  <licenses>
    <license>
      <name>MIT</name>
    </license>
  </licenses>
</project>
