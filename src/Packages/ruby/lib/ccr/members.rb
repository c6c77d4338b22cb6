# frozen_string_literal: true

module Ccr
  # Checks the members of other libraries on which the gem relies. Without one, work could commit by itself.
  module Members
    class << self
      # Prepends the patch, each of whose methods must override one of the target.
      def patch(target, patch)
        check(target, *patch.instance_methods(false), *patch.private_instance_methods(false))
        target.prepend(patch)
      end

      def check(target, *names)
        missing = names.reject { |name| target.method_defined?(name) || target.private_method_defined?(name) }
        refuse(target, missing) if missing.any?
      end

      def refuse(target, missing)
        raise Error, "ccr-client #{VERSION} needs #{missing.join(', ')} of #{target}, which this version lacks. " \
                     "Update the gem, or use a version of that library which the gem's README names."
      end
    end
  end
end
