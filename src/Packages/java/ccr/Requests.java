package ccr;

import java.util.regex.Pattern;

/** What the filters for the two servlet APIs share. */
final class Requests {
    static final String ID_HEADER = Ccr.HEADER + "-id";
    static final String NO_TOKEN = "The header " + Ccr.HEADER + " is not a token.";
    static final String NO_ASYNC = "A request in a transaction of Ccr cannot be asynchronous, because another thread "
        + "would work outside the transaction. Use a synchronous handler.";

    /** A token becomes part of SQL. */
    private static final Pattern TOKEN = Pattern.compile("[\\w-]+");

    private Requests() {
    }

    static boolean isToken(String header) {
        return TOKEN.matcher(header).matches();
    }
}
