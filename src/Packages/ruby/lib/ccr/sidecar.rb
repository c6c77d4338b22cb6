# frozen_string_literal: true

require "json"
require "socket"

module Ccr
  # A connection to the sidecar's control socket.
  class Sidecar
    FAILED = { "state" => "failed", "error" => "No connection to the sidecar. The transaction did not commit." }.freeze
    UNKNOWN = { "state" => "unknown", "error" => "No answer from the sidecar. The work may have committed." }.freeze

    # Sends the first line and any body, and returns the reply.
    def start(first, body = nil)
      @socket = UNIXSocket.new(ENV.fetch("CCR_SOCKET", "ccr.sock"))
      say(JSON.generate({ version: 1, **first }))
      say(body) if body
      read(FAILED)
    rescue SystemCallError => e
      FAILED.merge("error" => "#{FAILED['error']} Check CCR_SOCKET: #{e.message}")
    end

    # Returns false if the line was not sent.
    def say(line)
      @socket.write("#{line}\n")
      true
    rescue SystemCallError
      false
    end

    def read(if_lost)
      JSON.parse(@socket.readline)
    rescue SystemCallError, EOFError, JSON::ParserError
      if_lost
    end

    def close = @socket&.close
  end
end
