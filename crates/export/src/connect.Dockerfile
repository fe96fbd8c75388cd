# syntax=docker/dockerfile:1
# Builds the image of the Kafka Connect workers of `{{name}}`. Export this file again when the plugins change.
#   docker build --file connect.Dockerfile --tag {{image}} {{context}}
# For Strimzi, BASE must be the Kafka image of your operator's version. Compose passes the image of Apache Kafka.
ARG BASE={{base}}

FROM maven:3.10-eclipse-temurin-25 AS plugins
RUN --mount=type=bind,target=/context --mount=type=cache,sharing=locked,target=/var/cache/maven <<'END'
set -eu
export MAVEN_OPTS=-Dmaven.repo.local=/var/cache/maven
mkdir /plugins
# Each function installs a plugin in the directory $1.
library() {
  pom=$(mktemp -d)/pom.xml
  echo "<project><modelVersion>4.0.0</modelVersion><groupId>topology</groupId><artifactId>plugin</artifactId>
    <version>1</version><dependencies><dependency><groupId>$2</groupId><artifactId>$3</artifactId><version>$4</version>
    <classifier>${5-}</classifier></dependency></dependencies></project>" > "$pom"
  mvn --batch-mode --quiet --file "$pom" dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$1"
}
archive() {
  (cd "$(mktemp -d)" && mvn --batch-mode --quiet dependency:copy -Dartifact="$2" -DoutputDirectory=. && copy "$1" "$PWD"/*)
}
copy() {
  mkdir "$1"
  case $2 in
    *.zip) (cd "$1" && jar --extract --file "$2") ;;
    *.tar.gz | *.tgz) tar --extract --gzip --no-same-owner --file "$2" --directory "$1" ;;
    *) cp --recursive --dereference "$2" "$1" ;;
  esac
}
{{plugins}}chmod --recursive a+rX /plugins
END

FROM ${BASE}
COPY --from=plugins /plugins /opt/kafka/plugins
