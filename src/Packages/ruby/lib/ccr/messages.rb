# frozen_string_literal: true

require "json"

module Ccr
  # Messages and compensated calls. Values are written into the SQL in hexadecimal, so it suits every library.
  module Messages
    class << self
      def add(db, destination, body, key, not_before)
        values = [destination, text(body), key].map { |value| literal(value) }.join(", ")
        select(db, "send(#{values}, CAST(#{literal(not_before&.strftime('%FT%T.%6N%:z'))} AS timestamptz))")
      end

      def compensated(db, destination, body, &)
        token = Ccr.token or
          raise Error, "A compensated call needs a transaction. Make it in Ccr.run, or in a request with a token."
        body = text(body)
        key = select(db, "begin_call()")
        store({ compensate: token, key:, destination:, bytes: body.bytesize }, body)
        result = call(key, &)
        select(db, "end_call(#{literal(key)})")
        result
      end

      private

      # After return or break, the work would commit although its call is undone.
      def call(key)
        result = yield key
        has_ended = true
        result
      rescue Exception # rubocop:disable Lint/RescueException
        has_ended = true
        raise
      ensure
        raise Error, "The block of Ccr.compensated has left early, so its call is undone. Use next." unless has_ended
      end

      def text(body) = (body.is_a?(String) ? body : body.to_json).encode("UTF-8")

      def literal(value)
        value.nil? ? "NULL" : "convert_from(decode('#{value.to_s.encode('UTF-8').unpack1('H*')}', 'hex'), 'UTF8')"
      end

      # Active Record's select_value would answer a repeated message from its query cache.
      def select(db, call)
        sql = "SELECT ccr.#{call}"
        return db.exec_query(sql).rows[0][0] if db.respond_to?(:exec_query)

        db.respond_to?(:fetch) ? db.fetch(sql).single_value : db.exec(sql).getvalue(0, 0)
      end

      def store(fields, body)
        sidecar = Sidecar.new
        reply = sidecar.start(fields, body)
        raise Error, reply["error"] unless reply["state"] == "stored"
      ensure
        sidecar&.close
      end
    end
  end
  private_constant :Messages
end
