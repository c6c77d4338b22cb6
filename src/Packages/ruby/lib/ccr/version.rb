# frozen_string_literal: true

module Ccr
  # eng/pack/gem.sh writes the release's version here.
  VERSION = "0.0.0"
end
