# frozen_string_literal: true

module Ccr
  # Rack deletes uploaded files at the response. Active Storage reads them in a hook, so they stay until the outcome.
  module Uploads
    def call(env)
      super.tap do
        scope = Scope.current
        files = scope && env.delete("rack.tempfiles")
        scope.on(:ended) { files.each(&:close!) } if files
      end
    end

    Members.patch(::Rack::TempfileReaper, self)
    PATCHED = true
  end
end
