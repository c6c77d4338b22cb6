package ccr;

import java.util.Map;
import java.util.regex.Pattern;

/** What the filters for the two servlet APIs share. */
final class Requests {
    static final String ID_HEADER = Ccr.HEADER + "-id";
    static final String MESSAGE_HEADER = "ccr-message";
    static final String NO_TOKEN = "The header " + Ccr.HEADER + " is not a token.";
    static final String NO_ASYNC = "A request in a transaction of Ccr cannot be asynchronous, because another thread "
        + "would work outside the transaction. Use a synchronous handler.";

    /** A token becomes part of SQL. */
    private static final Pattern TOKEN = Pattern.compile("[\\w-]+");

    private Requests() {
    }

    /** A message's handler may use no database, so the sidecar must confirm its token. */
    static boolean isToken(String header, boolean isMessage) {
        if (header == null || !TOKEN.matcher(header).matches()) {
            return false;
        }
        try (ControlConnection sidecar = new ControlConnection()) {
            return !isMessage || sidecar.begin(Map.of("watch", header)).state().equals("watching");
        }
    }
}
