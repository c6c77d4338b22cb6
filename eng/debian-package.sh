#!/bin/bash
# debian-package.sh SUITE PACKAGE DIRECTORY: unpacks a package of another Debian release into DIRECTORY, unless that
# exists. It comes from the Debian source that this machine has configured, through package lists of its own. Nothing is
# installed, and root is not needed. The exit code is 99 if the machine has no Debian source.
set -euo pipefail
suite=$1 package=$2 directory=$(realpath -m "$3")
mkdir -p "$(dirname "$directory")"
exec 9>"$directory.lock"
flock 9
[ ! -d "$directory" ] || exit 0

keyring=/usr/share/keyrings/debian-archive-keyring.gpg
[ -f "$keyring" ] || exit 99
installed=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
mirror=$(apt-get indextargets --no-release-info --format "\$(REPO_URI)" "Release: $installed" 'Component: main' |
  sed -n 1p)
[ -n "$mirror" ] || exit 99

work=$(mktemp -d "$directory.XXXXXX")
trap 'rm -rf "$work"' EXIT
chmod 755 "$work" # apt downloads as its own user
cd "$work"
mkdir -p lists/partial cache
echo "deb [signed-by=$keyring target=Packages] $mirror $suite main" >sources.list
apt=(apt-get -qq -o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=-
  -o "Dir::State::Lists=$work/lists" -o Dir::State::Status=/dev/null -o "Dir::Cache=$work/cache")
"${apt[@]}" --error-on=any update
"${apt[@]}" download "$package"
dpkg-deb -x ./*.deb files
mv files "$directory"
