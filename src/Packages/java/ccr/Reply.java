package ccr;

import java.util.HashMap;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A line of the sidecar. The JDK has no JSON parser, and the line is a flat object, of which only texts matter. */
record Reply(String state, String token, String id, String error, String code) {
    private static final Pattern FIELD = Pattern.compile("\"(\\w+)\":\"((?:[^\"\\\\]++|\\\\.)*+)\"");
    private static final Pattern ESCAPE = Pattern.compile("\\\\(?:u(\\p{XDigit}{4})|.)");

    /** Returns null for a line that is cut off. */
    static Reply parse(String line) {
        Map<String, String> fields = new HashMap<>();
        FIELD.matcher(line).results()
            .forEach(field -> fields.put(field.group(1), ESCAPE.matcher(field.group(2)).replaceAll(Reply::decode)));
        if (!line.endsWith("}") || !fields.containsKey("state")) {
            return null;
        }
        return new Reply(
            fields.get("state"), fields.get("token"), fields.get("id"), fields.get("error"), fields.get("code"));
    }

    /** The outcome of the last attempt. A further "open" means that it has failed. */
    Outcome outcome() {
        return switch (state) {
            case "committed" -> Outcome.COMMITTED;
            case "failed", "open" -> Outcome.FAILED;
            default -> Outcome.UNKNOWN;
        };
    }

    private static String decode(MatchResult escape) {
        return Matcher.quoteReplacement(escape.group(1) == null
            ? escape.group().replace("\\/", "/").translateEscapes()
            : Character.toString(Integer.parseInt(escape.group(1), 16)));
    }
}
