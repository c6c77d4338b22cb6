# frozen_string_literal: true

module Ccr
  # One call of Ccr.run, with all its attempts.
  class Run
    def initialize(options)
      @options = options
      @sidecar = Sidecar.new
    end

    def call(&work)
      raise Error, "Ccr.run cannot begin inside a transaction of Active Record." if Host.transaction_open?

      @reply = @sidecar.start(@options)
      result = attempt(&work) while @reply["state"] == "open"
      @reply["state"] == "committed" ? result : raise(TransactionError.new(@reply), cause: @cause)
    ensure
      @sidecar.close
    end

    private

    # A block that is left by return, break or throw commits, as in Active Record.
    def attempt(&work)
      scope = Scope.new(@reply["token"], @reply["id"])
      @cause = nil
      scope.enter(&work)
    rescue Exception => e
      @cause = e
      raise unless e.is_a?(StandardError)
    ensure
      if Thread.current.status == "aborting" || !(@cause.nil? || @cause.is_a?(StandardError))
        @sidecar.close
        scope.settle(:failed)
      elsif !finish(scope)
        return # This cancels a jump out of the block, so that the work runs again or its failure is raised.
      end
    end

    # Returns true after a commit.
    def finish(scope)
      state = :unknown # An interrupt can come while the commit is under way.
      may_commit = @sidecar.say(@cause ? "rollback" : "commit") && !@cause
      @reply = @sidecar.read((may_commit ? Sidecar::UNKNOWN : Sidecar::FAILED).merge("id" => scope.id))
      state = @reply["state"] == "open" ? :failed : @reply["state"].to_sym
      state == :committed
    ensure
      scope.settle(state)
    end
  end
end
