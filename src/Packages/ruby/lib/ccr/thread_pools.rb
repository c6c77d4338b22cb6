# frozen_string_literal: true

require "concurrent"

module Ccr
  # A task of concurrent-ruby runs in the scope that has posted it, and not in the one that has started its thread.
  module ThreadPools
    module Executor
      def post(*arguments, &task)
        return super unless task

        scope = Scope.current unless Thread.current[:ccr_detached]
        super(*arguments) { |*values| Scope.with(scope) { task.call(*values) } }
      end
    end

    # One loop starts the delayed tasks of all requests. They are ordinary work.
    module Timers
      private

      def process_tasks = Scope.with(nil) { super }
    end

    # The tasks that the block posts are ordinary work.
    def self.detached
      outer, Thread.current[:ccr_detached] = Thread.current[:ccr_detached], true
      yield
    ensure
      Thread.current[:ccr_detached] = outer
    end

    Members.patch(Concurrent::RubyExecutorService, Executor)
    Members.patch(Concurrent::TimerSet, Timers)
    PATCHED = true
  end
end
