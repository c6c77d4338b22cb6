# frozen_string_literal: true

module Ccr
  # Makes Sequel's transaction hooks wait for the real outcome. Its connections join through the pg gem.
  module SequelHooks
    AFTER_COMMIT = ::Sequel::Database.instance_method(:after_commit)

    def after_commit(options = {}, &hook)
      return super unless hook && Scope.current

      super(options) { Ccr.after_commit(&hook) }
    end

    def after_rollback(options = {}, &hook)
      return super unless hook && (scope = Scope.current)

      super
      AFTER_COMMIT.bind_call(self, options) { scope.on(:failed, &Host.bind(hook)) }
    end

    def synchronize(*)
      if Scope.current && adapter_scheme != :postgres
        raise Error, "Sequel's adapter #{adapter_scheme} cannot join a transaction. Use it in Ccr.after_commit."
      end

      super
    end

    Members.patch(::Sequel::Database, self)
    PATCHED = true
  end
end
