package ccr;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.EOFException;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.SocketChannel;
import java.util.Map;

/** The control protocol. A lost connection becomes the reply that it implies. */
final class ControlConnection implements AutoCloseable {
    private static final String PATH = System.getenv().getOrDefault("CCR_SOCKET", "ccr.sock");

    private SocketChannel socket;
    private BufferedReader lines;
    private String id;

    /** Connects, and sends the first line. */
    Reply begin(Map<String, ?> fields) {
        return begin(fields, null);
    }

    /** The same with a body, which follows the line. */
    Reply begin(Map<String, ?> fields, String body) {
        StringBuilder line = new StringBuilder("{\"version\":1");
        fields.forEach((name, value) ->
            line.append(",\"%s\":\"%s\"".formatted(name, value.toString().replaceAll("[\"\\\\\\p{Cntrl}]", "?"))));
        String end = body == null ? "}" : ",\"bytes\":" + body.getBytes(UTF_8).length + "}\n" + body;
        return exchange(line + end, false);
    }

    Reply commit() {
        return exchange("commit", true);
    }

    Reply rollback() {
        return exchange("rollback", false);
    }

    /** Waits for the outcome of a watched request. */
    Reply outcome() {
        try {
            return read();
        } catch (IOException error) {
            return lost(true, error);
        }
    }

    @Override
    public void close() {
        try {
            if (socket != null) {
                socket.close();
            }
        } catch (IOException error) {
            Scope.LOG.log(System.Logger.Level.DEBUG, "The control socket did not close.", error);
        }
    }

    private Reply exchange(String line, boolean commits) {
        // A channel closes if its thread has been interrupted, so the flag waits until the sidecar has answered.
        boolean interrupted = Thread.interrupted();
        boolean sent = false;
        try {
            if (socket == null) {
                socket = SocketChannel.open(UnixDomainSocketAddress.of(PATH));
                lines = new BufferedReader(Channels.newReader(socket, UTF_8));
            }
            for (ByteBuffer bytes = UTF_8.encode(line + "\n"); bytes.hasRemaining();) {
                socket.write(bytes);
            }
            sent = true;
            return read();
        } catch (IOException error) {
            return lost(commits && (sent || error instanceof ClosedByInterruptException), error);
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private Reply read() throws IOException {
        String line = lines.readLine();
        Reply reply = line == null ? null : Reply.parse(line);
        if (reply == null) {
            throw new EOFException("The socket has closed.");
        }
        id = reply.id();
        return reply;
    }

    private Reply lost(boolean mayHaveCommitted, IOException error) {
        String text = "No answer from the sidecar at %s (%s). The transaction %s."
            .formatted(PATH, error, mayHaveCommitted ? "may have committed" : "did not commit");
        return new Reply(mayHaveCommitted ? "unknown" : "failed", null, id, text, null);
    }
}
