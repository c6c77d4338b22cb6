package ccr;

import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/** One attempt of a caller, or one request to a service, with the hooks that wait for its outcome. */
final class Scope {
    static final System.Logger LOG = System.getLogger("ccr");
    static final List<Consumer<Outcome>> LISTENERS = new CopyOnWriteArrayList<>();
    private static final ThreadLocal<Scope> CURRENT = new ThreadLocal<>();

    final String token;
    private final String id;
    private final List<Consumer<Outcome>> hooks = new ArrayList<>();
    private final CompletableFuture<Void> exited = new CompletableFuture<>();
    private boolean mustWatch;
    private boolean changesCaches;

    private Scope(String token, String id, boolean isRequest) {
        this.token = token;
        this.id = id;
        mustWatch = isRequest;
    }

    static Scope current() {
        return CURRENT.get();
    }

    static Scope enter(String token, String id, boolean isRequest) {
        Scope scope = new Scope(token, id, isRequest);
        if (!LISTENERS.isEmpty()) {
            scope.watch();
        }
        CURRENT.set(scope);
        return scope;
    }

    void exit() {
        CURRENT.remove();
        evictCaches();
        exited.complete(null);
    }

    /** The hook gets COMMITTED or FAILED. */
    void hold(Consumer<Outcome> hook) {
        watch();
        hooks.add(hook);
    }

    /** Notes that JPA has taken a commit for final, and may have put its rows into a shared cache. */
    void distrustCaches() {
        changesCaches = true;
        evictCaches();
        watch();
    }

    void settle(Outcome outcome) {
        evictCaches();
        LISTENERS.forEach(listener -> call(listener, outcome));
        if (outcome == Outcome.UNKNOWN) {
            LOG.log(Level.ERROR, "The outcome of transaction " + id + " is unknown. Its hooks do not run.");
        } else {
            hooks.forEach(hook -> call(hook, outcome));
        }
    }

    /** A service learns the outcome only if it asks. The hooks then run on a thread of their own. */
    private void watch() {
        if (!mustWatch) {
            return;
        }
        ControlConnection sidecar = new ControlConnection();
        Reply reply = sidecar.begin(Map.of("watch", token));
        if (!reply.state().equals("watching")) {
            sidecar.close();
            throw new TransactionError(reply, null);
        }
        mustWatch = false;
        new Thread(null, () -> {
            Outcome outcome = sidecar.outcome().outcome();
            sidecar.close();
            exited.join();
            settle(outcome);
        }, "ccr-hooks", 0, false).start();
    }

    private void evictCaches() {
        if (changesCaches) {
            Jpa.evictSharedCaches();
        }
    }

    private void call(Consumer<Outcome> hook, Outcome outcome) {
        try {
            hook.accept(outcome);
        } catch (Exception error) {
            LOG.log(Level.ERROR, "A hook of transaction " + id + " has failed.", error);
        }
    }
}
