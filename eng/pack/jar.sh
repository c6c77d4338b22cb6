#!/usr/bin/env bash
# Builds the jar of src/Packages/java: eng/pack/jar.sh OUTDIR VERSION. Each warning of javac is an error.
set -euo pipefail
out=$1 version=$2 source=src/Packages/java

fail() { echo "pack: jar needs $1 (apt-get install $2)." >&2 && exit 2; }

command -v javac >/dev/null || fail "javac 17 or later" default-jdk-headless
path=
while read -r name package; do
  [ -e "/usr/share/java/$name.jar" ] || fail "/usr/share/java/$name.jar" "$package"
  path+=${path:+:}/usr/share/java/$name.jar
done <<'JARS'
postgresql libpostgresql-jdbc-java
servlet-api libservlet-api-java
jakarta-servlet-api libjakarta-servlet-api-java
spring3-core libspring-core-java
spring3-beans libspring-beans-java
spring3-aop libspring-aop-java
spring3-context libspring-context-java
spring3-transaction libspring-transaction-java
spring3-web libspring-web-java
JARS

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
javac --release 17 -g -encoding UTF-8 -proc:none -Xlint:all,-path -Werror -cp "$path" \
  -d "$work/jar" "$source"/ccr/*.java
cp -R "$source/META-INF" "$work/jar"
cp LICENSE "$source/README.md" "$work/jar/META-INF"
maven=$work/jar/META-INF/maven/ccr/ccr-client
mkdir -p "$maven"
sed "s/@VERSION@/$version/" "$source/pom.xml" >"$maven/pom.xml"
printf '%s\n' groupId=ccr artifactId=ccr-client "version=$version" >"$maven/pom.properties"
printf '%s\n' 'Manifest-Version: 1.0' 'Automatic-Module-Name: ccr' 'Implementation-Title: ccr-client' \
  "Implementation-Version: $version" >"$work/jar/META-INF/MANIFEST.MF"

# The manifest must come first. The others are sorted, so that the archive is reproducible.
(cd "$work/jar" && echo META-INF/MANIFEST.MF && find . -type f ! -name MANIFEST.MF | cut -c3- | LC_ALL=C sort) \
  >"$work/files"
time=$(date -u -d "@${SOURCE_DATE_EPOCH:-946684800}" +%FT%TZ)
(cd "$work/jar" && jar --create --no-manifest --date "$time" --file ../made.jar @../files)
mv "$work/made.jar" "$out/ccr-client-$version.jar"
