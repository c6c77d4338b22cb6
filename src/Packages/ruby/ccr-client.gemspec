# frozen_string_literal: true

require_relative "lib/ccr/version"

Gem::Specification.new do |spec|
  spec.name = "ccr-client"
  spec.version = Ccr::VERSION
  spec.summary = "Joins Rails, Sequel and pg to the distributed transactions of Ccr's sidecar"
  spec.authors = ["The Ccr authors"]
  spec.license = "MIT"
  spec.files = Dir["lib/**/*.rb", "sig/*", "LICENSE", "README.md"].sort
  spec.required_ruby_version = ">= 3.2"
  spec.add_dependency "pg", "~> 1.5"
end
