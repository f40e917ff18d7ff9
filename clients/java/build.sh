#!/bin/sh
# Builds memdb-client.jar with a JDK alone, in the directory that is given or in dist/ beside this script.
set -eu
here=$(dirname "$0")
out=${1:-$here/dist}
if ! command -v javac >/dev/null; then
  echo 'There is no javac on the PATH: install a JDK of version 17 or later.' >&2
  exit 1
fi
version=$(sed -n 's|^  <version>\(.*\)</version>$|\1|p' "$here/pom.xml")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# A run of seconds is over sooner without the optimizing compiler.
javac -J-XX:TieredStopAtLevel=1 --release 17 -encoding UTF-8 -g -Xlint:all -Xdoclint:all,-missing -Werror \
  -d "$work/classes" "$here"/src/main/java/memdb/client/*.java
printf 'Automatic-Module-Name: memdb.client\nImplementation-Version: %s\n' "$version" >"$work/manifest"
mkdir -p "$out"
jar --create --file "$out/memdb-client.jar" --manifest "$work/manifest" -C "$work/classes" .
echo "$out/memdb-client.jar"
