package ccr;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;

/** Messages and compensated calls. The connection must be one to the database of Sidecar:Messages. */
public final class Messages {
    /** A call that a rollback cannot undo. It gets a new key for the provider. */
    @FunctionalInterface
    public interface Call<T, E extends Exception> {
        T run(String key) throws E;
    }

    private Messages() {
    }

    /** Sends a message if the connection's transaction commits, and returns its ID. */
    public static String send(Connection db, String destination, String json) throws SQLException {
        return send(db, destination, json, null, null);
    }

    /** The same with a key for the order, and the earliest time of delivery. Each may be null. */
    public static String send(Connection db, String destination, String json, String key, Instant notBefore)
            throws SQLException {
        String time = Objects.toString(notBefore, null);
        return select(db, "send(?, ?, ?, CAST(? AS timestamptz))", destination, json, key, time);
    }

    /**
     * Makes the call. The message is delivered unless the call returns and its work commits. It has the call's key in
     * the header ccr-message.
     *
     * @throws IllegalStateException if the message was not stored. The call was then not made.
     */
    public static <T, E extends Exception> T compensated(
            Connection db, String destination, String json, Call<T, E> call) throws SQLException, E {
        Objects.requireNonNull(json);
        String token = Ccr.token();
        if (token == null) {
            throw new IllegalStateException(
                "A compensated call needs a transaction. Make it in Ccr.run, or in a request with a token.");
        }
        if (destination.matches("(?s).*[\"\\\\\\p{Cntrl}].*")) {
            throw new IllegalArgumentException("The path of a destination must be percent-encoded.");
        }
        String key = select(db, "begin_call()");
        try (ControlConnection sidecar = new ControlConnection()) {
            Reply reply = sidecar.begin(Map.of("compensate", token, "key", key, "destination", destination), json);
            if (!reply.state().equals("stored")) {
                throw new IllegalStateException(reply.error());
            }
        }
        T result = Caller.finished(call.run(key));
        select(db, "end_call(?)", key);
        return result;
    }

    private static String select(Connection db, String call, String... values) throws SQLException {
        try (PreparedStatement statement = db.prepareStatement("SELECT ccr." + call)) {
            for (int at = 0; at < values.length; at++) {
                statement.setString(at + 1, values[at]);
            }
            try (ResultSet rows = statement.executeQuery()) {
                rows.next();
                return rows.getString(1);
            }
        }
    }
}
