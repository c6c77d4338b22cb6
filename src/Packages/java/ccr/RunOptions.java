package ccr;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/** The options of a transaction. Each method returns a changed copy. */
public final class RunOptions {
    public enum Isolation { READ_COMMITTED, REPEATABLE_READ, SERIALIZABLE }

    final Map<String, Object> fields;

    /** The sidecar's defaults. */
    public RunOptions() {
        this(Map.of());
    }

    private RunOptions(Map<String, Object> fields) {
        this.fields = fields;
    }

    /** The time limit of each attempt. */
    public RunOptions timeout(Duration timeout) {
        return with("timeoutMs", timeout.toMillis());
    }

    public RunOptions isolation(Isolation level) {
        return with("isolation", level);
    }

    /** How often the work may run again. */
    public RunOptions retries(int retries) {
        return with("retries", retries);
    }

    /** The parent of the sidecar's span, in the form of the header traceparent. */
    public RunOptions traceparent(String span) {
        return with("traceparent", span);
    }

    private RunOptions with(String name, Object value) {
        Map<String, Object> changed = new HashMap<>(fields);
        changed.compute(name, (key, old) -> value);
        return new RunOptions(changed);
    }
}
