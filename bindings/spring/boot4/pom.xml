<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>tidings</groupId>
    <artifactId>tidings-spring</artifactId>
    <version>0.3.0</version>
  </parent>
  <artifactId>tidings-spring-boot4-starter</artifactId>
  <properties>
    <boot.version>4.2.1</boot.version>
    <cloud.version>5.1.1</cloud.version>
  </properties>
</project>
