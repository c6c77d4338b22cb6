# frozen_string_literal: true

require "pg"

module Ccr
  # Moves a connection of the pg gem, before each statement, into the transaction of the code that sends it. So no
  # pool can lend a transaction to another request, and Active Record, Sequel and plain connections all join.
  module Driver
    EXEC = PG::Connection.instance_method(:async_exec)
    INSIDE_BEGIN = [PG::PQTRANS_INTRANS, PG::PQTRANS_INERROR].freeze
    STATEMENTS = /\A(?:(?:a?sync_)?(?:exec|query|prepare|describe_|close_p|send_(?!flush|pipeline))|lo_?(?:creat|import|
                  export|unlink)|enter_pipeline_mode|wait_for_notify|notifies_wait)/x
    RESETS = /\A(?:a?sync_)?reset(?:_start)?\z/

    # Runs a pool's test of a connection. That must not fail for a database which cannot join.
    def self.without_joining
      outer, Thread.current[:ccr_without_joining] = Thread.current[:ccr_without_joining], true
      yield
    ensure
      Thread.current[:ccr_without_joining] = outer
    end

    Members.check(PG::Connection, :exec, :exec_params, :exec_prepared, :send_query, :reset, :transaction_status)

    PG::Connection.public_instance_methods(false).grep(STATEMENTS).each do |name|
      define_method(name) do |*arguments, &block|
        ccr_follow
        super(*arguments, &block)
      end
    end

    PG::Connection.public_instance_methods(false).grep(RESETS).each do |name|
      define_method(name) do
        @ccr_token = nil
        super()
      end
    end

    def ccr_inside_begin?(token) = @ccr_token == token && !finished? && INSIDE_BEGIN.include?(transaction_status)

    # Joins the current transaction. Returns false if this connection does not lead to the sidecar.
    def ccr_join?
      ccr_follow
      true
    rescue PG::UndefinedObject
      false
    end

    private

    def ccr_follow
      scope = Scope.current
      return unless scope || @ccr_token
      return ccr_stay(scope) if INSIDE_BEGIN.include?(transaction_status)

      if Thread.current[:ccr_without_joining]
        ccr_move(nil) unless [nil, scope&.token].include?(@ccr_token)
      elsif (token = scope&.await_token) != @ccr_token
        ccr_move(token)
        scope.add_connection(self) if token
      end
    end

    # The driver's own transaction ends where it has begun.
    def ccr_stay(scope)
      return if scope.nil? || scope.token == @ccr_token || Thread.current[:ccr_without_joining]

      raise Error, "This connection is inside a BEGIN from before the transaction. Call Ccr.run outside of it."
    end

    def ccr_move(token)
      @ccr_token = :unsure # After an error or an interrupt, the next statement must move the connection again.
      EXEC.bind_call(self, "SET ccr_transaction = '#{token}'").clear
      @ccr_token = token
    rescue PG::UndefinedObject
      @ccr_token = nil # This is a server, which does not know the setting.
      raise if token
    end
  end

  PG::Connection.prepend(Driver)
end
