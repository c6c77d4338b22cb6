#!/usr/bin/env bash
# gem.sh OUTDIR VERSION: the gem of src/Packages/ruby.
set -eu
# shellcheck source=eng/pack/copy.sh
. eng/pack/copy.sh
need gem ruby
enter_copy ruby lib/ccr/version.rb "/# eng/d; s/VERSION = .*/VERSION = \"$2\"/"
quietly gem build ccr-client.gemspec
mv ./*.gem "$target"
