package ccr;

import java.util.Objects;
import java.util.function.Consumer;
import javax.sql.DataSource;

/** Transactions over the databases and services of ccr-sidecar, whose socket the variable CCR_SOCKET names. */
public final class Ccr {
    /** The HTTP header that carries a token. */
    public static final String HEADER = "ccr-transaction";

    /** The sidecar's address for calls. A request goes to CALLS/SERVICE/PATH. */
    public static final String CALLS = System.getenv().getOrDefault("CCR_CALLS", "http://127.0.0.1:3500");

    /** The work of a transaction. It may run more than once, and only its own thread is in the transaction. */
    @FunctionalInterface
    public interface Work<T, E extends Exception> {
        T run() throws E;
    }

    private Ccr() {
    }

    /** Runs the work with the default options. */
    public static <T, E extends Exception> T run(Work<T, E> work) throws E {
        return run(new RunOptions(), work);
    }

    /**
     * Runs the work in a transaction, again after a conflict, and returns its result after the commit.
     *
     * @throws TransactionError if the transaction has failed, or its outcome is unknown
     * @throws E only inside another transaction, of which the work is then a part
     */
    public static <T, E extends Exception> T run(RunOptions options, Work<T, E> work) throws E {
        return Scope.current() == null ? Caller.run(options, work) : work.run();
    }

    /** Returns the token of this thread's transaction, or null. */
    public static String token() {
        Scope scope = Scope.current();
        return scope == null ? null : scope.token;
    }

    /** Returns a data source whose connections work in the transaction of the thread that uses them. */
    public static DataSource join(DataSource pool) {
        return JoinedDataSource.of(Objects.requireNonNull(pool));
    }

    /** Runs the hook after the real commit, as ordinary work. Without a transaction it runs at once. */
    public static void afterCommit(Runnable hook) {
        if (Libraries.SPRING_TRANSACTIONS && SpringHooks.addToTransaction(hook)) {
            return;
        }
        if (Scope.current() == null) {
            hook.run();
        } else {
            Scope.current().hold(outcome -> {
                if (outcome == Outcome.COMMITTED) {
                    hook.run();
                }
            });
        }
    }

    /** Calls the listener after each attempt of run, and after the transaction of each request with a token. */
    public static void onEnded(Consumer<Outcome> listener) {
        Scope.LISTENERS.add(Objects.requireNonNull(listener));
    }
}
