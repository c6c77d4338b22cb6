# frozen_string_literal: true

module Ccr
  # One attempt of a caller, or one request to a service. The threads and fibers that it starts inherit it.
  class Scope
    ENDED_HOOKS = []

    # After this time, a thread that has inherited a failed scope does ordinary work. It may be a timer of all requests.
    FAILURE_LASTS_S = 60

    class << self
      # Returns nil where work is ordinary.
      def current
        scope = Fiber[:ccr_scope]
        scope unless scope.nil? || scope.over?
      end

      def with(scope)
        outer = Fiber[:ccr_scope]
        Fiber[:ccr_scope] = scope
        yield
      ensure
        Fiber[:ccr_scope] = outer
      end
    end

    attr_reader :token, :id

    def initialize(token, id)
      @token, @id = token, id
      @hooks = { committed: [], failed: [], ended: [] }
      @connections = Set.new.compare_by_identity
      @lock = Mutex.new
      @known = Thread::Queue.new
    end

    # Runs the scope's own work. Anything that has the scope afterwards is late.
    def enter(&)
      Libraries.adopt
      Host.forget_reads
      Scope.with(self, &)
    ensure
      @finished = true
      Host.forget_reads
    end

    def over? = @state == :committed || (!@state.nil? && now - @settled_at > FAILURE_LASTS_S)

    def add_connection(connection) = @lock.synchronize { @connections << connection }

    # Returns the token for new work. Late work waits for the outcome, and gets nil after a commit.
    def await_token
      return token unless @finished
      return token if !@state && @lock.synchronize { @connections.any? { |one| one.ccr_inside_begin?(token) } }

      @known.pop
      return if @state == :committed

      error = "This work began after the end of its request or its Ccr.run, whose transaction #{id} " \
              "#{@state == :failed ? 'was rolled back' : 'has an unknown outcome'}. " \
              "Start work that does not belong to it in Ccr.after_commit, or when the program starts."
      raise TransactionError, { "state" => @state.to_s, "id" => id, "error" => error }
    end

    # Adds a hook for :committed, :failed, or :ended for any outcome. If that has happened, the hook runs at once.
    def on(event, &hook)
      state = @lock.synchronize do
        @hooks.fetch(event) << hook unless @state
        @state
      end
      call_each([hook]) if state && [state, :ended].include?(event)
    end

    # Takes the outcome, and runs the hooks for it.
    def settle(state)
      hooks = @lock.synchronize do
        return if @state

        @settled_at, @state, @finished = now, state, true
        @connections.clear
        @hooks.tap { @hooks = { committed: [], failed: [], ended: [] } }
      end
      @known.close
      Host.log("The outcome of transaction #{id} is unknown. Its hooks do not run.") if state == :unknown
      own = { committed: hooks[:committed], failed: hooks[:failed].reverse }.fetch(state, [])

      # The application's caches are cleared first, so that the other hooks do not read from them.
      call_each([*ENDED_HOOKS.map { |hook| -> { hook.call(state) } }, *own, *hooks[:ended]])
    end

    private

    def now = Process.clock_gettime(Process::CLOCK_MONOTONIC)

    def call_each(hooks)
      hooks.each do |hook|
        Scope.with(nil) { hook.call }
      rescue StandardError => e
        Host.log("A hook of transaction #{id} has failed: #{e.full_message(highlight: false)}")
      end
    end
  end
end
